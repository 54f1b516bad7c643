// The forms that change users and roles.
import { useState } from "preact/hooks";
import { type CallError, callWith } from "../api.ts";
import { reveal, show, typed } from "../bytes.ts";
import { refreshCluster } from "../cluster.ts";
import { tell } from "../parts/dialog.tsx";
import { Field, FormDialog, Select, useForm } from "../parts/form.tsx";
import { t } from "../texts/texts.ts";
import type { Interval } from "../types.ts";
import { rangeOf } from "./ranges.ts";

export interface Permission extends Interval {
  permType?: "READ" | "WRITE" | "READWRITE";
}

/** changeAuth runs one call that changes users or roles. */
export const changeAuth = (path: string, body: object): Promise<unknown> =>
  // Without the header, a member reports a new password also for a user who cannot have one.
  callWith("Grpc-Metadata-Cairn-Strict-Password", "true", `v3/auth/${path}`, body);

interface Ends {
  onClose: () => void;
  onSaved: () => void;
}

function finish({ onClose, onSaved }: Ends): void {
  tell(t.done);
  onSaved();
  onClose();
  refreshCluster();
}

/** add makes a user or a role. `taken` has the names from before the first attempt. */
async function add<V extends { name: string }>(path: string, now: V, unanswered: V[], taken: string[]): Promise<void> {
  if (reveal(now.name.trim()) !== now.name) throw new Error(t.invisibleInName);
  await changeAuth(path, now).catch((e: CallError) => {
    if (!e.message.includes("already exists")) throw e;
    const own = taken.includes(now.name) ? [] : unanswered.filter((v) => v.name === now.name);
    if (own.length === 0) throw new Error(t.nameExists(now.name));
    if (own.some((v) => JSON.stringify(v) !== JSON.stringify(now))) throw new Error(t.madeEarlier);
  });
}

function checkTypedTwice({ password, again }: { password: string; again: string }): void {
  if (password !== again) throw new Error(t.typedDifferently);
}

const userOf = ({ name, password }: { name: string; password: string }) => ({ name, password });

export function AddUser({ users, ...ends }: Ends & { users: string[] }) {
  const [taken] = useState(users);
  const form = useForm("add-user", { name: "", password: "", again: "" }, async (now, unanswered) => {
    checkTypedTwice(now);
    await add("user/add", userOf(now), unanswered.map(userOf), taken);
    finish(ends);
  });
  return (
    <FormDialog of={form} title={t.addUser} verb={t.addUser} onClose={ends.onClose}>
      <Field of={form} name="name" label={t.user} required autofocus />
      <Field of={form} name="password" label={t.password} type="password" autocomplete="new-password" required />
      <Field of={form} name="again" label={t.typeAgain} type="password" autocomplete="new-password" required />
    </FormDialog>
  );
}

export function ChangePassword({ user, ...ends }: Ends & { user: string }) {
  const form = useForm("password", { password: "", again: "" }, async ({ password, again }) => {
    checkTypedTwice({ password, again });
    await changeAuth("user/changepw", { name: user, password });
    finish(ends);
  });
  return (
    <FormDialog of={form} title={t.passwordOf(user)} verb={t.changePassword} onClose={ends.onClose}>
      <Field
        of={form}
        name="password"
        label={t.password}
        type="password"
        autocomplete="new-password"
        required
        autofocus
      />
      <Field of={form} name="again" label={t.typeAgain} type="password" autocomplete="new-password" required />
    </FormDialog>
  );
}

export function GiveRole({ user, roles, ...ends }: Ends & { user: string; roles: string[] }) {
  const form = useForm("give-role", { role: "" }, async ({ role }) => {
    await changeAuth("user/grant", { user, role });
    finish(ends);
  });
  return (
    <FormDialog of={form} title={t.roleFor(user)} verb={t.giveRole} onClose={ends.onClose}>
      <Select of={form} name="role" label={t.role} options={roles.map((r) => [r, r])} />
    </FormDialog>
  );
}

export function AddRole({ roles, ...ends }: Ends & { roles: string[] }) {
  const [taken] = useState(roles);
  const form = useForm("add-role", { name: "" }, async (now, unanswered) => {
    await add("role/add", now, unanswered, taken);
    finish(ends);
  });
  return (
    <FormDialog of={form} title={t.addRole} verb={t.addRole} onClose={ends.onClose}>
      <Field of={form} name="name" label={t.role} required autofocus />
    </FormDialog>
  );
}

/** coverOf says which keys a permission is for, because a forgotten star is easy to overlook. */
function coverOf(text: string): string {
  if (text === "*") return t.coversAll;
  if (text.endsWith("*")) return t.coversPrefix(show(typed(text.slice(0, -1))));
  return text && t.coversOneKey(show(typed(text)));
}

export function Allow({ role, has, ...ends }: Ends & { role: string; has: Permission[] }) {
  const form = useForm("allow", { keys: "", type: "READ" }, async ({ keys, type }) => {
    await changeAuth("role/grant", { name: role, perm: { permType: type, ...rangeOf(keys) } });
    finish(ends);
  });
  const { key, range_end } = rangeOf(form.values.keys);
  const old = has.find((p) => p.key === key && p.range_end === range_end);
  return (
    <FormDialog of={form} title={t.allowRole(role)} verb={t.allow} onClose={ends.onClose}>
      <Field
        of={form}
        name="keys"
        label={t.keyOrPrefix}
        class="mono"
        required
        autofocus
        hint={coverOf(form.values.keys)}
      />
      <Select
        of={form}
        name="type"
        label={t.doWhat}
        options={(["READ", "READWRITE", "WRITE"] as const).map((type) => [type, t.permissions[type]])}
      />
      {old && <p class="warning">{t.replacesPermission(t.permissions[old.permType ?? "READ"])}</p>}
    </FormDialog>
  );
}
