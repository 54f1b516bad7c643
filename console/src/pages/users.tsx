// The users and roles of the v3 API.
import { useEffect, useState } from "preact/hooks";
import { call, type Int64 } from "../api.ts";
import { editing, refreshCluster } from "../cluster.ts";
import { type Loaded, useLoad } from "../load.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { tellNotChanged } from "../parts/form.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { type Action, Empty, Load, Menu } from "../parts/small.tsx";
import { t } from "../texts/texts.ts";
import { rangeName } from "./ranges.ts";
import { AddRole, AddUser, Allow, ChangePassword, changeAuth, GiveRole, type Permission } from "./userforms.tsx";

/** apply takes something away, and loads the list again: it also shows what became of a call without an answer. */
async function apply(path: string, body: object, refresh: () => void): Promise<void> {
  await changeAuth(path, body).then(() => tell(t.done), tellNotChanged);
  refresh();
  refreshCluster();
}

const shownAtMost = 500;
const every = 3000; // milliseconds

const authRevision = async (signal: AbortSignal) =>
  (await call<{ authRevision?: Int64 }>("v3/auth/status", {}, signal)).authRevision;

/** useAuthList loads a list again when users or roles have changed. A list needs a call for each row. */
function useAuthList<T extends object>(load: (signal: AbortSignal) => Promise<T>): Loaded<T> {
  const found = useLoad(async (signal) => ({ revision: await authRevision(signal), ...(await load(signal)) }), []);
  const now = useLoad(authRevision, [], every);
  useEffect(() => {
    if (found.data && now.data && now.data !== found.data.revision) found.refresh();
  }, [now.data, !found.data]);
  return found;
}

interface User {
  name: string;
  roles: string[];
}

export function Users() {
  const [form, setForm] = useState<preact.JSX.Element | undefined>();
  const found = useAuthList(async (signal) => {
    const { users = [] } = await call<{ users?: string[] }>("v3/auth/user/list", {}, signal);
    const { roles = [] } = await call<{ roles?: string[] }>("v3/auth/role/list", {}, signal);
    const out: User[] = [];
    for (const name of users.slice(0, shownAtMost)) {
      out.push({ name, roles: (await call<{ roles?: string[] }>("v3/auth/user/get", { name }, signal)).roles ?? [] });
    }
    return { users: out, roles, names: users, more: users.length - out.length };
  });
  const send = (path: string, body: object) => apply(path, body, found.refresh);
  const ends = { onClose: () => setForm(undefined), onSaved: found.refresh };
  const actions = (u: User, others: string[]): Action[] => [
    { name: t.changePassword, run: () => setForm(<ChangePassword user={u.name} {...ends} />) },
    ...(others.length > 0
      ? [{ name: t.giveRole, run: () => setForm(<GiveRole user={u.name} roles={others} {...ends} />) }]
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
    <>
      <Load from={found}>
        {({ users, roles, names, more }) => (
          <>
            {editing.value && (
              <p>
                <button type="button" data-key="n" onClick={() => setForm(<AddUser users={names} {...ends} />)}>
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
                        <td>
                          {editing.value && (
                            <Menu
                              label={t.actionsOf(u.name)}
                              actions={actions(
                                u,
                                roles.filter((r) => !u.roles.includes(r)),
                              )}
                            />
                          )}
                        </td>
                      </tr>
                    ))}
                  </tbody>
                </table>
              </Scroll>
            )}
            {more > 0 && <p class="quiet">{t.others(more)}</p>}
          </>
        )}
      </Load>
      {form}
    </>
  );
}

export function Roles() {
  const [form, setForm] = useState<preact.JSX.Element | undefined>();
  const found = useAuthList(async (signal) => {
    const { roles = [] } = await call<{ roles?: string[] }>("v3/auth/role/list", {}, signal);
    const out: { name: string; perm: Permission[] }[] = [];
    for (const role of roles.slice(0, shownAtMost)) {
      out.push({
        name: role,
        perm: (await call<{ perm?: Permission[] }>("v3/auth/role/get", { role }, signal)).perm ?? [],
      });
    }
    return { roles: out, names: roles, more: roles.length - out.length };
  });
  const send = (path: string, body: object) => apply(path, body, found.refresh);
  const ends = { onClose: () => setForm(undefined), onSaved: found.refresh };
  return (
    <>
      <Load from={found}>
        {({ roles, names, more }) => (
          <>
            {editing.value && (
              <p>
                <button type="button" data-key="n" onClick={() => setForm(<AddRole roles={names} {...ends} />)}>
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
                                { name: t.allow, run: () => setForm(<Allow role={r.name} has={r.perm} {...ends} />) },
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
            {more > 0 && <p class="quiet">{t.others(more)}</p>}
          </>
        )}
      </Load>
      {form}
    </>
  );
}
