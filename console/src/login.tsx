// The form in which a user signs in.
import { signIn, signInWithCertificate } from "./api.ts";
import { clusterColor, clusterName, refreshCluster, settings } from "./cluster.ts";
import { useModal } from "./parts/dialog.tsx";
import { Field, Form, Submit, useForm } from "./parts/form.tsx";
import { NoQuorumAtSignIn } from "./parts/quorum.tsx";
import { explain } from "./parts/small.tsx";
import { lastEnding } from "./session.ts";
import { t } from "./texts/texts.ts";

function reasonOf(error: Error): string {
  if (/names no user/.test(error.message)) return t.wrongCertificate;
  if (/authentication failed/.test(error.message)) return t.wrongPassword;
  return explain(error);
}

async function attempt(login: () => Promise<void>): Promise<void> {
  try {
    await login();
  } catch (e) {
    throw new Error(reasonOf(e as Error));
  }
  await refreshCluster();
}

export function Login() {
  const form = useForm("sign-in", { name: "", password: "" }, (v) => attempt(() => signIn(v.name, v.password)));
  const footer = (
    <>
      <Submit of={form}>{t.signIn}</Submit>
      {settings.certificates && location.protocol === "https:" && (
        <button type="button" disabled={form.busy} onClick={() => form.submit(() => attempt(signInWithCertificate))}>
          {t.signInWithCertificate}
        </button>
      )}
    </>
  );
  return (
    <dialog {...useModal(() => {})} class="login" aria-label={t.signIn}>
      <Form of={form} footer={footer}>
        <h1>
          <span class={`cluster ${clusterColor.value}`}>{clusterName.value}</span>
        </h1>
        {lastEnding() && (
          <p class="warning" role="status">
            {lastEnding()}
          </p>
        )}
        <NoQuorumAtSignIn />
        <Field of={form} name="name" label={t.user} autocomplete="username" required autofocus />
        <Field of={form} name="password" label={t.password} type="password" autocomplete="current-password" required />
      </Form>
    </dialog>
  );
}
