// The users and roles of the v3 API.
import { useState } from "preact/hooks";
import { call, callWith } from "../api.ts";
import { editing, refreshCluster } from "../cluster.ts";
import { useLoad } from "../load.ts";
import { Dialog, ask, tell, tellError } from "../parts/dialog.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { type Action, Empty, Load, Menu } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import type { Interval } from "../types.ts";
import { rangeName, rangeOf } from "./ranges.ts";

/** apply runs one call that changes users or roles, and loads the list again. */
async function apply(path: string, body: object, then: () => void): Promise<boolean> {
  try {
    // Without the header, a member reports a new password also for a user who cannot have one.
    await callWith("Grpc-Metadata-Cairn-Strict-Password", "true", `v3/auth/${path}`, body);
    tell(t.done);
    then();
    refreshCluster();
    return true;
  } catch (e) {
    tellError(e);
    return false;
  }
}

interface FormField {
  name: string;
  label: string;
  type?: "password";
  options?: [string, string][];
}

/** Form is a dialog with a few fields. send returns whether the change was made. */
function Form({
  title,
  fields,
  verb,
  send,
  onClose,
}: {
  title: string;
  fields: FormField[];
  verb: string;
  send: (values: Record<string, string>) => Promise<boolean>;
  onClose: () => void;
}) {
  const submit = async (e: SubmitEvent) => {
    e.preventDefault();
    const values = Object.fromEntries(new FormData(e.currentTarget as HTMLFormElement)) as Record<string, string>;
    if (await send(values)) onClose();
  };
  return (
    <Dialog title={title} changes onClose={onClose}>
      <form onSubmit={submit}>
        {fields.map((f, i) => (
          <label key={f.name}>
            {f.label}
            {f.options ? (
              <select name={f.name}>
                {f.options.map(([v, n]) => (
                  <option key={v} value={v}>
                    {n}
                  </option>
                ))}
              </select>
            ) : f.type ? (
              <input name={f.name} type="password" required autofocus={i === 0} autocomplete="new-password" />
            ) : (
              <input name={f.name} required autofocus={i === 0} autocomplete="off" />
            )}
          </label>
        ))}
        <footer>
          <button type="button" onClick={onClose}>
            {t.cancel}
          </button>
          <button type="submit" class="main">
            {verb}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}

interface User {
  name: string;
  roles: string[];
}

export function Users() {
  const [form, setForm] = useState<preact.JSX.Element | undefined>();
  const close = () => setForm(undefined);
  const found = useLoad(async (signal) => {
    const { users = [] } = await call<{ users?: string[] }>("v3/auth/user/list", {}, signal);
    const { roles = [] } = await call<{ roles?: string[] }>("v3/auth/role/list", {}, signal);
    const out: User[] = [];
    for (const name of users.slice(0, 500)) {
      out.push({ name, roles: (await call<{ roles?: string[] }>("v3/auth/user/get", { name }, signal)).roles ?? [] });
    }
    return { users: out, roles, more: users.length - out.length };
  }, []);
  const send = (path: string, body: object) => apply(path, body, found.refresh);
  const add = () =>
    setForm(
      <Form
        title={t.addUser}
        verb={t.addUser}
        onClose={close}
        fields={[
          { name: "name", label: t.user },
          { name: "password", label: t.password, type: "password" },
        ]}
        send={(v) => send("user/add", v)}
      />,
    );
  const actions = (u: User, roles: string[]): Action[] => [
    {
      name: t.changePassword,
      run: () =>
        setForm(
          <Form
            title={t.passwordOf(u.name)}
            verb={t.changePassword}
            onClose={close}
            fields={[{ name: "password", label: t.password, type: "password" }]}
            send={(v) => send("user/changepw", { name: u.name, ...v })}
          />,
        ),
    },
    ...(roles.some((r) => !u.roles.includes(r))
      ? [
          {
            name: t.giveRole,
            run: () =>
              setForm(
                <Form
                  title={t.roleFor(u.name)}
                  verb={t.giveRole}
                  onClose={close}
                  fields={[
                    {
                      name: "role",
                      label: t.role,
                      options: roles.filter((r) => !u.roles.includes(r)).map((r): [string, string] => [r, r]),
                    },
                  ]}
                  send={(v) => send("user/grant", { user: u.name, ...v })}
                />,
              ),
          },
        ]
      : []),
    {
      name: t.removeUser,
      bad: true,
      run: async () => {
        if (await ask(t.removeUserQ(u.name), t.removeUserText, t.removeUser, true))
          send("user/delete", { name: u.name });
      },
    },
  ];
  return (
    <Load from={found}>
      {({ users, roles, more }) => (
        <>
          {editing.value && (
            <p>
              <button type="button" data-key="n" onClick={add}>
                {t.addUser}
              </button>
            </p>
          )}
          {users.length === 0 ? (
            <Empty>{t.noUsers}</Empty>
          ) : (
            <Scroll label={t.users}>
              <table>
                <thead>
                  <tr>
                    <th>{t.user}</th>
                    <th>{t.roles}</th>
                    <td />
                  </tr>
                </thead>
                <tbody>
                  {users.map((u) => (
                    <tr key={u.name}>
                      <td>
                        <strong>{u.name}</strong>
                      </td>
                      <td>
                        {u.roles.map((r) => (
                          <span key={r} class="chip">
                            {r}
                            {editing.value && (
                              <button
                                type="button"
                                class="plain"
                                aria-label={t.takeRole(r, u.name)}
                                onClick={async () =>
                                  (await ask(t.takeRole(r, u.name), t.takeRoleText, t.takeAway, true)) &&
                                  send("user/revoke", { name: u.name, role: r })
                                }
                              >
                                ✕
                              </button>
                            )}
                          </span>
                        ))}
                      </td>
                      <td>{editing.value && <Menu label={t.actionsOf(u.name)} actions={actions(u, roles)} />}</td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </Scroll>
          )}
          {more > 0 && <p class="quiet">{t.others(more)}</p>}
          {form}
        </>
      )}
    </Load>
  );
}

interface Permission extends Interval {
  permType?: "READ" | "WRITE" | "READWRITE";
}

export function Roles() {
  const [form, setForm] = useState<preact.JSX.Element | undefined>();
  const close = () => setForm(undefined);
  const found = useLoad(async (signal) => {
    const { roles = [] } = await call<{ roles?: string[] }>("v3/auth/role/list", {}, signal);
    const out: { name: string; perm: Permission[] }[] = [];
    for (const role of roles.slice(0, 500)) {
      out.push({
        name: role,
        perm: (await call<{ perm?: Permission[] }>("v3/auth/role/get", { role }, signal)).perm ?? [],
      });
    }
    return out;
  }, []);
  const send = (path: string, body: object) => apply(path, body, found.refresh);
  const grant = (role: string) =>
    setForm(
      <Form
        title={t.allowRole(role)}
        verb={t.allow}
        onClose={close}
        fields={[
          { name: "keys", label: t.keyOrPrefix },
          {
            name: "type",
            label: t.doWhat,
            options: [
              ["READWRITE", t.permissions.READWRITE],
              ["READ", t.permissions.READ],
              ["WRITE", t.permissions.WRITE],
            ],
          },
        ]}
        send={({ keys, type }) => {
          const { key, range_end } = rangeOf(keys);
          return send("role/grant", { name: role, perm: { permType: type, key, range_end } });
        }}
      />,
    );
  return (
    <Load from={found}>
      {(roles) => (
        <>
          {editing.value && (
            <p>
              <button
                type="button"
                data-key="n"
                onClick={() =>
                  setForm(
                    <Form
                      title={t.addRole}
                      verb={t.addRole}
                      onClose={close}
                      fields={[{ name: "name", label: t.role }]}
                      send={(v) => send("role/add", v)}
                    />,
                  )
                }
              >
                {t.addRole}
              </button>
            </p>
          )}
          {roles.length === 0 ? (
            <Empty>{t.noRoles}</Empty>
          ) : (
            <Scroll label={t.roles}>
              <table>
                <thead>
                  <tr>
                    <th>{t.role}</th>
                    <th>{t.allows}</th>
                    <td />
                  </tr>
                </thead>
                <tbody>
                  {roles.map((r) => (
                    <tr key={r.name}>
                      <td>
                        <strong>{r.name}</strong>
                      </td>
                      <td>
                        {r.name === "root" ? (
                          t.everything
                        ) : r.perm.length === 0 ? (
                          <span class="quiet">{t.nothing}</span>
                        ) : (
                          r.perm.map((p) => (
                            <span key={`${p.key} ${p.range_end} ${p.permType}`} class="chip">
                              {t.permissions[p.permType ?? "READ"]} <span class="mono">{rangeName(p)}</span>
                              {editing.value && (
                                <button
                                  type="button"
                                  class="plain"
                                  aria-label={t.takePermission(rangeName(p), r.name)}
                                  onClick={async () =>
                                    (await ask(
                                      t.takePermission(rangeName(p), r.name),
                                      t.takeRoleText,
                                      t.takeAway,
                                      true,
                                    )) && send("role/revoke", { role: r.name, key: p.key, range_end: p.range_end })
                                  }
                                >
                                  ✕
                                </button>
                              )}
                            </span>
                          ))
                        )}
                      </td>
                      <td>
                        {editing.value && r.name !== "root" && (
                          <Menu
                            label={t.actionsOf(r.name)}
                            actions={[
                              { name: t.allow, run: () => grant(r.name) },
                              {
                                name: t.removeRole,
                                bad: true,
                                run: async () => {
                                  if (await ask(t.removeRoleQ(r.name), t.removeRoleText, t.removeRole, true))
                                    send("role/delete", { role: r.name });
                                },
                              },
                            ]}
                          />
                        )}
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </Scroll>
          )}
          {form}
        </>
      )}
    </Load>
  );
}
