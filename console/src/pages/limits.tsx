// Limits: who may use how much, and how much of it is used.
import { useEffect, useState } from "preact/hooks";
import { call, inspect, num } from "../api.ts";
import { type Bytes, asName, fromBase64, range, show, toBase64, typed } from "../bytes.ts";
import { editing, mayEdit, setEditing } from "../cluster.ts";
import { exactSize, parseSize } from "../figures.ts";
import { count, percentOf, size } from "../format.ts";
import { useLoad } from "../load.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { Field, FormDialog, Select, tellNotChanged, useForm } from "../parts/form.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load, Menu } from "../parts/small.tsx";
import { change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import type { KeysPage } from "../types.ts";
import { changedRule, figuresOf, prefixOf, type Rule, ruleOf, type Target } from "./limitrule.ts";

const listRules = (signal?: AbortSignal) => call<{ limits?: Rule[] }>("cairn/v1/limits/list", {}, signal);

/** Wanted is the rule that a form changes, or the prefix with which a new one begins. */
type Wanted = { target: Target } | { prefix: Bytes };

export function Limits() {
  const asked = route.value.params.p; // another page asks for a limit of this prefix
  const found = useLoad(listRules, [], 5000);
  const [form, setForm] = useState<Wanted | undefined>();
  useEffect(() => {
    if (asked === undefined || !editing.value) return;
    setForm({ prefix: asked });
    change({ p: undefined }, true);
  }, [asked, editing.value]);
  const remove = async (r: Rule) => {
    if (!(await ask(t.removeLimitQ(nameOf(r)), t.removeLimitText, t.removeLimit, true))) return;
    await call("cairn/v1/limits/remove", { kind: r.kind, name: r.name }).then(() => tell(t.done), tellNotChanged);
    found.refresh();
  };
  return (
    <>
      {editing.value && (
        <header class="bar">
          <button type="button" data-key="n" onClick={() => setForm({ prefix: "" })}>
            {t.addLimit}
          </button>
        </header>
      )}
      {asked !== undefined && !editing.value && (
        <p class="bar">
          {mayEdit.value ? t.limitNeedsEditing(show(asked)) : t.consoleChangesNothing}
          {mayEdit.value && (
            <button type="button" onClick={() => setEditing(true)}>
              {t.switchEditingOn}
            </button>
          )}
        </p>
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
                              { name: t.edit, run: () => setForm({ target: r }) },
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
      {form && (
        <LimitForm
          wanted={form}
          rules={found.data?.limits ?? []}
          onClose={() => setForm(undefined)}
          onSaved={found.refresh}
        />
      )}
    </>
  );
}

const nameOf = (r: Target) => (r.kind === "prefix" && !r.name ? t.everything : show(fromBase64(r.name)));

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

/** doubtAbout returns why a change of a limit is probably a mistake, or "". */
async function doubtAbout(rule: Rule, old: Rule | undefined): Promise<string> {
  const name = fromBase64(rule.name);
  if (rule.kind === "user") {
    const { users = [] } = await call<{ users?: string[] }>("v3/auth/user/list");
    return old || users.includes(asName(name)) ? "" : t.limitOfNobody(show(name));
  }
  const now = await inspect<KeysPage>("keys", { ...range(name), limit: 1 });
  const [keys, bytes] = [num(now.count), num(now.bytes)];
  if (!old && name && keys === 0) return t.limitOfNoKeys(show(name));
  const isPast = (f: "maxKeys" | "maxBytes", used: number) => rule[f] !== old?.[f] && used > (rule[f] ?? used);
  if (isPast("maxKeys", keys)) return t.limitIsPast(t.keyCount(count(keys)));
  return isPast("maxBytes", bytes) ? t.limitIsPast(size(bytes)) : "";
}

function bytesHint(text: string): string {
  const bytes = parseSize(text);
  return bytes ? t.byteCount(count(bytes)) : t.typeSize;
}

interface LimitFormProps {
  wanted: Wanted;
  rules: Rule[];
  onClose: () => void;
  onSaved: () => void;
}

/** The form has a figure only when the user has typed into its field. Until then, the field shows the present one. */
function LimitForm({ wanted, rules, onClose, onSaved }: LimitFormProps) {
  const fixed = "target" in wanted ? wanted.target : undefined;
  const targetOf = ({ kind, name }: Record<string, string>): Target => {
    if (fixed) return fixed;
    if (kind === "user") return { kind, name: toBase64(typed(name)) };
    return { kind: "prefix", name: kind === "all" ? "" : toBase64(prefixOf(name)) };
  };
  const prefix = "prefix" in wanted ? show(wanted.prefix).replace(/\*$/, "\\x2a") : "";
  const form = useForm<Record<string, string>>("limit", { kind: "prefix", name: prefix }, async (now) => {
    const target = targetOf(now);
    if (!fixed && now.kind === "prefix" && !target.name) throw new Error(t.prefixOrAllKeys);
    const { limits = [] } = await listRules();
    const saved = ruleOf(limits, target);
    const rule = changedRule(target, saved, now);
    if (!figuresOf(target).some((f) => rule[f])) throw new Error(t.noFigure);
    const doubt = await doubtAbout(rule, saved);
    if (doubt && !(await ask(t.limitOf(nameOf(target)), doubt, t.saveAnyway, true))) return;
    await call("cairn/v1/limits/set", rule);
    tell(t.done);
    onSaved();
    onClose();
  });

  const { kind } = form.values;
  const target = targetOf(form.values);
  const isChosen = fixed || kind === "all" || target.name;
  const old = isChosen ? ruleOf(rules, target) : undefined;
  const present = Object.fromEntries(
    figuresOf(target).map((f) => [
      f,
      f === "maxBytes" && old?.maxBytes ? exactSize(old.maxBytes) : String(old?.[f] ?? ""),
    ]),
  );
  const shown = { ...form, values: { ...present, ...form.values } };
  const isPrefix = target.kind === "prefix";
  return (
    <FormDialog of={form} title={fixed ? t.limitOf(nameOf(fixed)) : t.addLimit} verb={t.save} onClose={onClose}>
      {!fixed && (
        <Select
          of={form}
          name="kind"
          label={t.limitFor}
          options={[
            ["prefix", t.prefix],
            ["user", t.user],
            ["all", t.allKeysChoice],
          ]}
        />
      )}
      {!fixed && kind !== "all" && (
        <Field
          of={form}
          name="name"
          label={t.name}
          class="mono"
          required
          autofocus
          hint={isPrefix && target.name && t.coversPrefix(nameOf(target))}
        />
      )}
      {isChosen && isPrefix && !target.name && <p class="warning">{t.limitStopsAll}</p>}
      {!fixed && old && <p class="warning">{t.limitExists}</p>}
      {figuresOf(target).map((f) => (
        <Field
          key={f}
          of={shown}
          name={f}
          label={t.limitFigures[f]}
          placeholder={t.noLimit}
          {...(f === "maxBytes" ? { hint: bytesHint(shown.values[f]) } : { inputMode: "numeric" })}
        />
      ))}
    </FormDialog>
  );
}
