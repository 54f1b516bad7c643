// Keys of the v2 API: directories, keys with a time to live, and keys in order.
import { useState } from "preact/hooks";
import { v2 } from "../api.ts";
import { type Bytes, fromText, reveal, toText } from "../bytes.ts";
import { editing } from "../cluster.ts";
import { count } from "../format.ts";
import { useLoad } from "../load.ts";
import { ask, tell } from "../parts/dialog.tsx";
import { tellNotChanged } from "../parts/form.tsx";
import { Scroll } from "../parts/scroll.tsx";
import { Empty, Load } from "../parts/small.tsx";
import { address } from "../route.ts";
import { t } from "../texts/texts.ts";
import { detect } from "../value/formats.ts";
import { ValueView } from "../value/view.tsx";
import { EditNode, NewNode, type Node, nodeURL } from "./v2form.tsx";
import { Versions } from "./versions.tsx";

const shownAtMost = 10_000;

const keysIn = (node: Node): number => (node.dir ? (node.nodes ?? []).reduce((n, child) => n + keysIn(child), 0) : 1);

/** contentsOf says what the deletion of a directory takes along. */
async function contentsOf(directory: Node): Promise<string> {
  const listed = await v2<{ node: Node }>(`${nodeURL(directory.key ?? "/")}?recursive=true`).then(
    ({ node }) => count(keysIn(node)),
    () => undefined,
  );
  return `${t.deleteDirText} ${listed === undefined ? t.v2CountUnknown : t.v2Count(listed)}`;
}

export function V2Keys({ path: bytes }: { path: Bytes }) {
  const path = toText(bytes) || "/";
  const found = useLoad(async (signal) => (await v2<{ node: Node }>(nodeURL(path), {}, signal)).node, [path], 5000);
  const [form, setForm] = useState<Node | undefined>();
  const NodeForm = form?.modifiedIndex ? EditNode : NewNode;
  // A directory that does not exist comes with its first key. A key has no keys below it.
  const takesKeys = found.data ? found.data.dir || !found.data.key : found.error?.notFound;
  const to = (key: string) => address("keys", { v: "2", p: fromText(key) });
  const parent = path.slice(0, path.lastIndexOf("/")) || "/";
  const remove = async (n: Node) => {
    const text = `${n.dir ? await contentsOf(n) : t.deleteText} ${t.noUndoInV2}`;
    if (!(await ask(t.deleteQ(reveal(n.key!)), text, t.deleteKey, true))) return;
    const how = n.dir ? "?recursive=true" : `?prevIndex=${n.modifiedIndex}`;
    await v2(nodeURL(n.key!) + how, { method: "DELETE" }).then(() => tell(t.done), tellNotChanged);
    if (n.key === path) location.hash = to(parent);
    else found.refresh();
  };
  return (
    <section>
      <header class="bar">
        <Versions now="2" />
        <nav class="path" aria-label={t.directory}>
          <a href={to("/")}>/</a>
          {path
            .split("/")
            .filter(Boolean)
            .map((name, i, all) => (
              <a key={i} class="key" href={to(`/${all.slice(0, i + 1).join("/")}`)}>
                {reveal(name)}
              </a>
            ))}
        </nav>
        <span class="grow" />
        {editing.value && takesKeys && (
          <button type="button" data-key="n" onClick={() => setForm({ key: path === "/" ? "/" : `${path}/` })}>
            {t.newKey}
          </button>
        )}
      </header>
      <Load from={found}>
        {(node) => {
          if (!node.dir && node.key) {
            const value = fromText(node.value ?? "");
            return (
              <>
                <div class="facts">
                  <span>{t.createdIndex(node.createdIndex ?? 0)}</span>
                  <span>{t.modifiedIndex(node.modifiedIndex ?? 0)}</span>
                  {node.ttl && <span>TTL {node.ttl} s</span>}
                  <span class="grow" />
                  {editing.value && (
                    <button type="button" data-key="e" onClick={() => setForm(node)}>
                      {t.edit}
                    </button>
                  )}
                  {editing.value && (
                    <button type="button" class="bad" onClick={() => remove(node)}>
                      {t.deleteKey}
                    </button>
                  )}
                </div>
                <ValueView key={path} value={value} format={detect(value, bytes)} />
              </>
            );
          }
          const nodes = node.nodes ?? [];
          if (nodes.length === 0)
            return (
              <Empty>
                {t.emptyDirectory} {t.hiddenV2Key}
              </Empty>
            );
          return (
            <Scroll label={t.directory}>
              {nodes.length > shownAtMost && (
                <p class="warn">{t.partOfDirectory(count(shownAtMost), count(nodes.length))}</p>
              )}
              <table>
                <thead>
                  <tr>
                    <th>{t.name}</th>
                    <th>{t.value}</th>
                    <th class="n">TTL</th>
                    <th class="n">{t.changedIndex}</th>
                    <td />
                  </tr>
                </thead>
                <tbody>
                  {nodes.slice(0, shownAtMost).map((n) => (
                    <tr key={n.key}>
                      <td>
                        <a class="key" href={to(n.key!)}>
                          {reveal(n.key!.slice(n.key!.lastIndexOf("/") + 1))}
                          {n.dir && "/"}
                        </a>
                      </td>
                      <td class="mono cut">{n.dir ? "" : reveal((n.value ?? "").slice(0, 120))}</td>
                      <td class="n">{n.ttl ? `${n.ttl} s` : ""}</td>
                      <td class="n">{n.modifiedIndex ?? 0}</td>
                      <td>
                        {editing.value && (
                          <button type="button" class="link" onClick={() => remove(n)}>
                            {t.deleteKey}
                          </button>
                        )}
                      </td>
                    </tr>
                  ))}
                </tbody>
              </table>
            </Scroll>
          );
        }}
      </Load>
      {form && <NodeForm node={form} onClose={() => setForm(undefined)} onSaved={found.refresh} />}
    </section>
  );
}
