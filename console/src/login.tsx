// The form in which a user signs in.
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { signIn, signInWithCertificate } from "./api.ts";
import { clusterColor, clusterName, refreshCluster, settings } from "./cluster.ts";
import { t } from "./texts/texts.ts";

export function Login() {
  const [error, setError] = useState("");
  const [busy, setBusy] = useState(false);
  const box = useRef<HTMLDialogElement>(null);
  useLayoutEffect(() => {
    const d = box.current!;
    d.showModal(); // above all other dialogs
    return () => d.close();
  }, []);
  const attempt = async (login: () => Promise<void>) => {
    setBusy(true);
    try {
      await login();
      await refreshCluster();
    } catch (e) {
      const text = (e as Error).message;
      if (/names no user/.test(text)) setError(t.wrongCertificate);
      else setError(/authentication failed/.test(text) ? t.wrongPassword : text);
    }
    setBusy(false);
  };
  const submit = (e: SubmitEvent) => {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    attempt(() => signIn(String(form.get("name")), String(form.get("password"))));
  };
  return (
    <dialog ref={box} class="login" aria-label={t.signIn} onCancel={(e) => e.preventDefault()}>
      <form onSubmit={submit}>
        <h1>
          <span class={`cluster ${clusterColor.value}`}>{clusterName.value}</span>
        </h1>
        <label>
          {t.user}
          <input name="name" autocomplete="username" required autofocus />
        </label>
        <label>
          {t.password}
          <input name="password" type="password" autocomplete="current-password" required />
        </label>
        {error && (
          <p class="bad" role="alert">
            {error}
          </p>
        )}
        <button type="submit" class="main" disabled={busy}>
          {t.signIn}
        </button>
        {settings.certificates && location.protocol === "https:" && (
          <button type="button" disabled={busy} onClick={() => attempt(signInWithCertificate)}>
            {t.signInWithCertificate}
          </button>
        )}
      </form>
    </dialog>
  );
}
