// Limits: who may use how much, and how much of it is used.
import { useState } from "preact/hooks";
import { call } from "../api.ts";
import { type Bytes, typed, fromBase64, show, toBase64 } from "../bytes.ts";
import { editing } from "../cluster.ts";
import { count, percentOf, size } from "../format.ts";
import { useLoad } from "../load.ts";
import { Dialog, ask, tell, tellError } from "../parts/dialog.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load, Menu } from "../parts/small.tsx";
import { route } from "../route.ts";
import { t } from "../texts/texts.ts";

interface Rule {
  kind: "user" | "prefix";
  name: string; // base64
  writesPerSecond?: number;
  readsPerSecond?: number;
  writeBurst?: number;
  readBurst?: number;
  maxKeys?: number;
  maxBytes?: number;
  keys?: number; // present numbers, for prefixes
  bytes?: number;
}

const figures = ["writesPerSecond", "readsPerSecond", "maxKeys", "maxBytes"] as const;

export function Limits() {
  const asked = route.value.params.p; // another page asks for a limit of this prefix
  const found = useLoad((signal) => call<{ limits?: Rule[] }>("cairn/v1/limits/list", {}, signal), [], 5000);
  const [form, setForm] = useState<Partial<Rule> | undefined>(
    asked !== undefined && editing.value ? { kind: "prefix", name: toBase64(asked) } : undefined,
  );
  const remove = async (r: Rule) => {
    if (!(await ask(t.removeLimitQ(nameOf(r)), t.removeLimitText, t.removeLimit, true))) return;
    await call("cairn/v1/limits/remove", { kind: r.kind, name: r.name }).then(() => tell(t.done), tellError);
    found.refresh();
  };
  return (
    <>
      {editing.value && (
        <header class="bar">
          <button type="button" data-key="n" onClick={() => setForm({ kind: "prefix", name: toBase64(asked ?? "") })}>
            {t.addLimit}
          </button>
        </header>
      )}
      <Load from={found}>
        {({ limits = [] }) =>
          limits.length === 0 ? (
            <Empty>
              {t.noLimits} <code>cairn ctl limit set --prefix jobs/ --max-keys 10000</code>
            </Empty>
          ) : (
            <Scroll label={t.pages.limits}>
              <table>
                <thead>
                  <tr>
                    <th>{t.limitFor}</th>
                    <th class="n">{t.orders.writes}/s</th>
                    <th class="n">{t.orders.reads}/s</th>
                    <th>{t.keys}</th>
                    <th>{t.size}</th>
                    <td />
                  </tr>
                </thead>
                <tbody>
                  {limits.map((r) => (
                    <tr key={`${r.kind} ${r.name}`}>
                      <td>
                        <span class="quiet">{t.limitKinds[r.kind]}</span> <span class="key">{nameOf(r)}</span>
                      </td>
                      <td class="n">{r.writesPerSecond ? count(r.writesPerSecond) : "–"}</td>
                      <td class="n">{r.readsPerSecond ? count(r.readsPerSecond) : "–"}</td>
                      <td>
                        <Used now={r.keys} most={r.maxKeys} text={count} />
                      </td>
                      <td>
                        <Used now={r.bytes} most={r.maxBytes} text={size} />
                      </td>
                      <td>
                        {editing.value && (
                          <Menu
                            label={t.actionsOf(nameOf(r))}
                            actions={[
                              { name: t.edit, run: () => setForm(r) },
                              { name: t.removeLimit, bad: true, run: () => remove(r) },
                            ]}
                          />
                        )}
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </Scroll>
          )
        }
      </Load>
      {form && <LimitForm rule={form} onClose={() => setForm(undefined)} onSaved={found.refresh} />}
    </>
  );
}

const nameOf = (r: Partial<Rule>) => (r.kind === "prefix" && !r.name ? t.everything : show(fromBase64(r.name)));

function Used({ now, most, text }: { now?: number; most?: number; text: (n: number) => string }) {
  if (!most) return <>{now === undefined ? "–" : text(now)}</>;
  const part = Math.min(100, percentOf(now ?? 0, most));
  return (
    <span class="used">
      {t.usedOf(text(now ?? 0), text(most))}
      <meter min={0} max={100} value={part} high={80} optimum={0} aria-label={`${Math.round(part)} %`} />
    </span>
  );
}

function LimitForm({ rule, onClose, onSaved }: { rule: Partial<Rule>; onClose: () => void; onSaved: () => void }) {
  const [error, setError] = useState("");
  const submit = async (e: SubmitEvent) => {
    e.preventDefault();
    const form = new FormData(e.currentTarget as HTMLFormElement);
    const kind = String(form.get("kind"));
    const name: Bytes = typed(String(form.get("name")));
    const numbers = figures.map((f) => [f, Number(form.get(f))]).filter(([, n]) => Number(n) > 0);
    try {
      const next: Partial<Rule> = { kind: kind as Rule["kind"], name: toBase64(name), ...Object.fromEntries(numbers) };
      // A burst belongs to its rate. The command line sets it.
      if (next.writesPerSecond === rule.writesPerSecond) next.writeBurst = rule.writeBurst;
      if (next.readsPerSecond === rule.readsPerSecond) next.readBurst = rule.readBurst;
      await call("cairn/v1/limits/set", next);
      tell(t.done);
      onSaved();
      onClose();
    } catch (e) {
      setError((e as Error).message);
    }
  };
  return (
    <Dialog title={t.addLimit} changes onClose={onClose}>
      <form onSubmit={submit}>
        <label>
          {t.limitFor}
          <select name="kind" value={rule.kind}>
            <option value="prefix">{t.prefix}</option>
            <option value="user">{t.user}</option>
          </select>
        </label>
        <label>
          {t.name}
          <input name="name" class="mono" value={show(fromBase64(rule.name))} spellcheck={false} />
        </label>
        {figures.map((f) => (
          <label key={f}>
            {t.limitFigures[f]}
            <input name={f} type="number" min={0} value={rule[f] ?? ""} placeholder={t.noLimit} />
          </label>
        ))}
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
            {t.save}
          </button>
        </footer>
      </form>
    </Dialog>
  );
}
