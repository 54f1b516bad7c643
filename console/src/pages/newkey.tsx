// Makes a key. The transaction fails if somebody has made it in the meantime.
import { useState } from "preact/hooks";
import { type Bytes, fromText, show, typed } from "../bytes.ts";
import { createKey } from "../kv.ts";
import { Dialog } from "../parts/dialog.tsx";
import { change } from "../route.ts";
import { t } from "../texts/texts.ts";
import { count } from "../format.ts";
import { detect } from "../value/formats.ts";
import { maySave } from "../value/verdict.tsx";

export function NewKey({ below, onClose }: { below: Bytes; onClose: () => void }) {
  const [error, setError] = useState("");
  const submit = async (e: SubmitEvent) => {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    const key = typed(String(form.get("key")));
    const text = String(form.get("value")).replaceAll("\r\n", "\n"); // forms send the ends of lines so
    const value = fromText(text);
    if (!(await maySave(text, detect(value, key)))) return;
    try {
      const outcome = await createKey(key, value, String(form.get("ttl")));
      if (outcome.now) return setError(t.keyExists(count(outcome.now.modified)));
      onClose();
      change({ k: key, tab: undefined });
    } catch (e) {
      setError((e as Error).message);
    }
  };
  return (
    <Dialog title={t.newKey} changes onClose={onClose}>
      <form onSubmit={submit}>
        <label>
          {t.key}
          <input name="key" class="mono" required autofocus value={show(below)} spellcheck={false} />
        </label>
        <label>
          {t.value}
          <textarea name="value" class="mono" rows={8} spellcheck={false} />
        </label>
        <label>
          {t.ttlSeconds}
          <input name="ttl" type="number" min={1} placeholder={t.noTTL} />
        </label>
        {error && (
          <p class="bad" role="alert">
            {error}
          </p>
        )}
        <footer>
          <button type="button" onClick={onClose}>
            {t.cancel}
          </button>
          <button type="submit" class="main">
            {t.makeKey}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
