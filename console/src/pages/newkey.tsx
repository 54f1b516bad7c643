// Makes a key. The transaction fails if somebody has made it in the meantime.
import { type Bytes, fromText, show, typed } from "../bytes.ts";
import { typedCount } from "../figures.ts";
import { createKey } from "../kv.ts";
import { Field, FormDialog, useForm } from "../parts/form.tsx";
import { change } from "../route.ts";
import { t } from "../texts/texts.ts";
import { ValueField } from "../value/field.tsx";
import { formatOfText } from "../value/formats.ts";
import { joinLines, splitLines } from "../value/lineends.ts";
import { maySave } from "../value/verdict.tsx";

export function NewKey({ below, onClose }: { below: Bytes; onClose: () => void }) {
  const form = useForm("new-key", { key: show(below), ttl: "", ...splitLines("") }, async (now, unanswered) => {
    const key = typed(now.key);
    const ttl = typedCount(now.ttl);
    const text = joinLines(now);
    if (!(await maySave(text, formatOfText(text, key)))) return;
    const value = fromText(text);
    const { now: found } = await createKey(key, value, String(ttl ?? ""));
    const own = unanswered.filter((v) => v.key === now.key && fromText(joinLines(v)) === found?.value);
    const isAsWanted = found?.value === value && own.some((v) => v.ttl === now.ttl);
    if (found && !isAsWanted) throw new Error(own.length > 0 ? t.madeEarlier : t.keyExists(found.created));
    onClose();
    change({ k: key, tab: undefined });
  });
  return (
    <FormDialog of={form} title={t.newKey} verb={t.makeKey} onClose={onClose}>
      <Field of={form} name="key" label={t.key} class="mono" required autofocus />
      <ValueField of={form} formatOf={(text) => formatOfText(text, typed(form.values.key))} />
      <Field of={form} name="ttl" label={t.ttlSeconds} inputMode="numeric" placeholder={t.noTTL} />
    </FormDialog>
  );
}
