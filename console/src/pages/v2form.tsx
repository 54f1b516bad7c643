// Makes or changes a key of the v2 API.
import { useRef } from "preact/hooks";
import { type CallError, v2 } from "../api.ts";
import { asName, fromText, reveal, show, typed } from "../bytes.ts";
import { typedCount } from "../figures.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { Field, FormDialog, useForm } from "../parts/form.tsx";
import { change } from "../route.ts";
import { t } from "../texts/texts.ts";
import { ValueField } from "../value/field.tsx";
import { formatOfChange, formatOfText } from "../value/formats.ts";
import { joinLines, splitLines } from "../value/lineends.ts";
import { maySave } from "../value/verdict.tsx";

export interface Node {
  key?: string;
  value?: string;
  dir?: boolean;
  ttl?: number;
  nodes?: Node[];
  createdIndex?: number;
  modifiedIndex?: number;
}

export const nodeURL = (path: string) => `keys${path.split("/").map(encodeURIComponent).join("/")}`;

const nodeAt = (path: string) =>
  v2<{ node: Node }>(`${nodeURL(path)}?quorum=true`).then(
    (answer) => answer.node,
    (e: CallError) => (e.notFound ? undefined : Promise.reject(e)),
  );

/** write fails unless the key is still `present`. */
async function write(path: string, present: Node | undefined, value: string, ttl: number | undefined) {
  const body = new URLSearchParams({ value });
  if (ttl) body.set("ttl", String(ttl));
  if (present) body.set("prevIndex", String(present.modifiedIndex));
  else body.set("prevExist", "false");
  await v2(nodeURL(path), { method: "PUT", body, headers: { "Content-Type": "application/x-www-form-urlencoded" } });
}

const isHidden = (path: string) => path.includes("/_");

interface NodeFormProps {
  node: Node;
  onClose: () => void;
  onSaved: () => void;
}

export function NewNode({ node, onClose, onSaved }: NodeFormProps) {
  const first = { key: show(fromText(node.key ?? "/")), ttl: "", ...splitLines("") };
  const form = useForm("new-v2-key", first, async (now, unanswered) => {
    const path = asName(typed(now.key)).replace(/^\/?/, "/");
    // A browser would resolve these parts of an address.
    if (/\/(\.\.?(\/|$)|$)/.test(path)) throw new Error(t.noNameOfV2Key);
    const ttl = typedCount(now.ttl);
    const text = joinLines(now);
    if (!(await maySave(text, formatOfText(text, fromText(path))))) return;
    const present = await nodeAt(path);
    const isOwn = unanswered.some((v) => v.key === now.key && joinLines(v) === present?.value);
    if (present && !isOwn) throw new Error(t.v2KeyExists);
    await write(path, present, text, ttl);
    tell(t.done);
    onSaved();
    onClose();
    if (isHidden(path)) change({ p: fromText(path) }); // no list leads to it
  });
  return (
    <FormDialog of={form} title={t.newKey} verb={t.save} onClose={onClose}>
      <Field
        of={form}
        name="key"
        label={t.key}
        class="mono"
        required
        autofocus
        hint={isHidden(`/${form.values.key}`) && t.hiddenV2Key}
      />
      <ValueField of={form} formatOf={(text) => formatOfText(text, typed(form.values.key))} />
      <Field of={form} name="ttl" label={t.ttlSeconds} inputMode="numeric" placeholder={t.noTTL} />
    </FormDialog>
  );
}

const shownOfTheirs = 500; // characters

function mayReplace(theirs: Node | undefined): Promise<boolean> {
  if (!theirs) return ask(t.keyIsGone, t.makeAgainQ, t.makeKey);
  const value = <p class="mono theirs">{reveal((theirs.value ?? "").slice(0, shownOfTheirs), "\n\t")}</p>;
  return ask(t.replaceTheirsQ, value, t.replaceValue, true);
}

export function EditNode({ node, onClose, onSaved }: NodeFormProps) {
  const path = node.key ?? "/";
  const formatOf = useRef(formatOfChange(fromText(path), fromText(node.value ?? ""))).current;
  const first = { ttl: String(node.ttl ?? ""), ...splitLines(node.value ?? "") };
  const form = useForm("edit-v2-key", first, async (now, unanswered) => {
    const ttl = typedCount(now.ttl);
    const text = joinLines(now);
    if (!(await maySave(text, formatOf(text)))) return;
    const present = await nodeAt(path);
    // A program that keeps its key alive changes the index, but not the value.
    const known = [first, ...unanswered].map(joinLines);
    if (!(present && known.includes(present.value ?? "")) && !(await mayReplace(present))) return;
    // Each write sets the time to live anew. Unless the user has changed it, the key ends when it would have.
    await write(path, present, text, present && now.ttl === first.ttl ? present.ttl : ttl);
    tell(t.done);
    onSaved();
    onClose();
  });
  return (
    <FormDialog of={form} title={t.editKey(reveal(path))} verb={t.save} disabled={!form.changed} onClose={onClose}>
      {node.value?.includes("\ufffd") && <p class="warning">{t.v2LosesBytes}</p>}
      <ValueField of={form} formatOf={formatOf} autofocus />
      <Field of={form} name="ttl" label={t.ttlSeconds} inputMode="numeric" placeholder={t.noTTL} />
    </FormDialog>
  );
}
