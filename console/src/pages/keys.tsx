// Keys: the tree or the list on the left, the chosen key on the right.
import { FileText, Folder, FolderOpen } from "lucide-preact";
import { useEffect, useLayoutEffect, useMemo, useState } from "preact/hooks";
import { num } from "../api.ts";
import { type Bytes, show } from "../bytes.ts";
import { editing, mayWriteBelow, report, settings } from "../cluster.ts";
import { useFollow } from "../follow.ts";
import { count, size } from "../format.ts";
import { Filter } from "../parts/form.tsx";
import { List, rowHeight } from "../parts/list.tsx";
import { MayCountLess } from "../parts/none.tsx";
import { Choice, Empty, Failure, Menu, NoKeys, Share } from "../parts/small.tsx";
import { address, change, route } from "../route.ts";
import { t } from "../texts/texts.ts";
import { KeyPanel } from "../value/panel.tsx";
import { KeyPages, type Node, Tree } from "./keylist.ts";
import { NewKey } from "./newkey.tsx";
import { SubtreeJob, subtreeActions } from "./subtree.tsx";
import { V2Keys } from "./v2.tsx";
import { Versions } from "./versions.tsx";

export function Keys() {
  const { p: prefix = "", k: key, view = "tree", sep = "/", v } = route.value.params;
  const [making, setMaking] = useState(false);
  const [folder, setFolder] = useState<Bytes>(); // highlighted in the tree
  if (v === "2") return <V2Keys path={prefix} />;
  const mayUseV2 = settings.v2 && report.value?.root; // the v2 API takes no token of another user
  return (
    <div class={key === undefined ? "split" : "split chosen"}>
      <section class="left">
        <header class="bar">
          {mayUseV2 && <Versions now="3" />}
          <Prefix value={prefix} />
          {view === "tree" && <Separator value={sep} />}
          <Choice
            label={t.viewAs}
            value={view}
            options={[
              ["tree", t.tree],
              ["list", t.list],
            ]}
            onChange={(view) => change({ view: view === "tree" ? undefined : view })}
          />
          <button
            type="button"
            hidden
            data-key="t"
            onClick={() => change({ view: view === "tree" ? "list" : undefined })}
          />
          {editing.value && mayWriteBelow("") && (
            <button type="button" data-key="n" onClick={() => setMaking(true)}>
              {t.newKey}
            </button>
          )}
        </header>
        {view === "tree" ? (
          <KeyTree prefix={prefix} sep={sep} chosen={key} onFolder={setFolder} />
        ) : (
          <KeyRows prefix={prefix} chosen={key} />
        )}
      </section>
      {key !== undefined && <KeyPanel key={key} key_={key} />}
      <SubtreeJob />
      {making && <NewKey below={folder ?? prefix} onClose={() => setMaking(false)} />}
    </div>
  );
}

const Prefix = ({ value }: { value: Bytes }) => (
  <Filter
    name="key-prefix"
    class="grow mono"
    data-key="/"
    type="search"
    label={t.below}
    placeholder={t.below}
    value={value}
    onChange={(p) => change({ p, k: undefined, tab: undefined }, true)}
  />
);

/** An empty field means the usual separator, but is not filled with it while the user types another one. */
function Separator({ value }: { value: Bytes }) {
  const [emptied, setEmptied] = useState(false);
  const set = (sep: Bytes) => {
    setEmptied(sep === "");
    change({ sep: sep === "/" ? undefined : sep }, true);
  };
  return (
    <label class="beside">
      {t.separator}
      <Filter
        name="separator"
        class="short mono"
        label={t.separator}
        placeholder="/"
        value={emptied && value === "/" ? "" : value}
        onChange={set}
      />
    </label>
  );
}

/** up leaves the prefix: one level up in the tree. */
function up(prefix: Bytes, sep: Bytes): void {
  if (!prefix) return;
  const end = prefix.endsWith(sep) ? prefix.length - sep.length - 1 : prefix.length;
  const at = prefix.lastIndexOf(sep, end);
  change({ p: at < 0 ? undefined : prefix.slice(0, at + sep.length), k: undefined, tab: undefined });
}

interface KeyTreeProps {
  prefix: Bytes;
  sep: Bytes;
  chosen?: Bytes;
  onFolder: (name: Bytes | undefined) => void;
}

function KeyTree({ prefix, sep, chosen, onFolder }: KeyTreeProps) {
  const tree = useMemo(() => new Tree(prefix, sep), [prefix, sep]);
  useEffect(() => {
    if (chosen) tree.reveal(chosen);
  }, [tree, chosen]);
  useEffect(() => () => tree.end(), [tree]);
  useFollow("keys", () => tree.refresh());
  tree.changed.value; // render again when it changes
  const nodes = tree.nodes;
  const [at, setAt] = useState<Bytes | undefined>(chosen);
  useEffect(() => setAt(chosen), [chosen]);
  const active = nodes.findIndex((n) => !n.more && n.name === at);
  const folder = nodes[active]?.is_key ? undefined : nodes[active];
  useLayoutEffect(() => {
    onFolder(folder?.name);
    return () => onFolder(undefined);
  }, [folder?.name]);
  const open = (i: number) => {
    const n = nodes[i];
    if (n.more === "before") tree.seek(n.name, "");
    else if (n.more) tree.more(n.name);
    else if (n.is_key) change({ k: n.name, tab: undefined });
    else tree.toggle(n.name);
  };
  const key = (e: KeyboardEvent) => {
    const n = nodes[active];
    if (e.key === "Backspace") up(prefix, sep);
    else if (n && e.key === "ArrowRight" && !n.is_key) tree.toggle(n.name, true);
    else if (n && e.key === "ArrowLeft" && n.open) tree.toggle(n.name, false);
    else if (n && e.key === "ArrowLeft")
      setAt(n.name.slice(0, n.name.lastIndexOf(sep, n.name.length - sep.length - 1) + sep.length));
    else return;
    e.preventDefault();
    e.stopPropagation();
  };
  const short = (n: Node) => {
    const at = n.name.lastIndexOf(sep, n.name.length - 1 - (n.is_key ? 0 : sep.length));
    return n.name.slice(at < 0 ? 0 : at + sep.length) || n.name;
  };
  if (!tree.loaded && tree.error) return <Failure error={tree.error} again={() => tree.refresh()} />;
  return (
    <>
      <Summary
        keys={num(tree.total?.keys)}
        bytes={num(tree.total?.bytes)}
        prefix={prefix}
        loaded={tree.loaded}
        folder={folder}
        onWhole={() => setAt(undefined)}
      />
      {tree.loaded && nodes.length === 0 ? (
        <Nothing prefix={prefix} />
      ) : (
        <List
          role="tree"
          label={t.pages.keys}
          count={nodes.length}
          active={active}
          onActive={(i) => (nodes[i].more === "before" ? open(i) : setAt(nodes[i].name))}
          onOpen={open}
          onKey={key}
          onShown={(first, last) => nodes.slice(first, last).forEach((n) => n.more === "after" && tree.more(n.name))}
          rowProps={(i) => ({
            "aria-level": nodes[i].depth + 1,
            "aria-expanded": nodes[i].is_key || nodes[i].more ? undefined : !!nodes[i].open,
          })}
          row={(i) => {
            const n = nodes[i];
            if (n.more)
              return (
                <span class="quiet" style={{ paddingLeft: `${n.depth * 16 + 18}px` }}>
                  {n.more === "before" ? `↑ ${t.earlierKeys}` : t.loading}
                </span>
              );
            return (
              <>
                <span class="name" style={{ paddingLeft: `${n.depth * 16}px` }}>
                  <i class={n.is_key ? "twist none" : n.open ? "twist open" : "twist"} />
                  {n.is_key ? <FileText /> : n.open ? <FolderOpen /> : <Folder />}
                  <span class="key" title={show(n.name)}>
                    {show(short(n))}
                  </span>
                </span>
                <span class="n quiet">{n.is_key ? "" : t.keyCount(count(num(n.keys)))}</span>
                <span class="n" title={t.namesAndValues}>
                  {size(num(n.bytes))}
                </span>
                <Share part={num(n.bytes)} whole={num(tree.total?.bytes)} />
              </>
            );
          }}
        />
      )}
    </>
  );
}

function KeyRows({ prefix, chosen }: { prefix: Bytes; chosen?: Bytes }) {
  const pages = useMemo(() => new KeyPages(prefix), [prefix]);
  const [active, setActive] = useState(-1);
  useEffect(() => () => pages.end(), [pages]);
  useFollow("keys", () => pages.refresh());
  pages.changed.value; // render again when rows have come
  if (!pages.loaded && pages.error) return <Failure error={pages.error} again={() => pages.refresh()} />;
  const key = (e: KeyboardEvent) => {
    if (e.key === "Backspace") up(prefix, "/");
  };
  return (
    <>
      <Summary keys={pages.count} bytes={pages.bytes} prefix={prefix} loaded={pages.loaded} />
      {pages.loaded && pages.count === 0 ? (
        <Nothing prefix={prefix} />
      ) : (
        <List
          label={t.pages.keys}
          count={pages.count}
          active={active}
          onActive={setActive}
          onKey={key}
          onShown={(first, last) => pages.want(first, last)}
          onOpen={(i) => pages.row(i) && change({ k: pages.row(i)!.name, tab: undefined })}
          row={(i) => {
            const r = pages.row(i);
            if (!r) return <span class="ghost" />;
            return (
              <>
                <span class={r.name === chosen ? "name key here" : "name key"} title={show(r.name)}>
                  {show(r.name)}
                </span>
                <span class="n" title={t.namesAndValues}>
                  {size(r.name.length + num(r.size))}
                </span>
              </>
            );
          }}
        />
      )}
    </>
  );
}

interface SummaryProps {
  keys: number;
  bytes: number;
  prefix: Bytes;
  loaded: boolean;
  /** The actions apply to the highlighted folder, until onWhole ends that choice. */
  folder?: Node;
  onWhole?: () => void;
}

function Summary({ keys, bytes, prefix, loaded, folder, onWhole }: SummaryProps) {
  const actions = folder ? subtreeActions(folder.name, num(folder.keys)) : subtreeActions(prefix, keys);
  return (
    <p class="summary" style={{ minHeight: `${rowHeight}px` }}>
      {loaded && (
        <span class="total">
          {t.keysAndBytes(count(keys), size(bytes))} <MayCountLess below={[prefix]} />
        </span>
      )}
      {folder && (
        <button type="button" class="plain chosen-folder" title={t.unchooseFolder} onClick={onWhole}>
          <span class="key">{show(folder.name)}</span> ✕
        </button>
      )}
      {loaded && <Menu label={t.subtree} actions={actions} />}
    </p>
  );
}

const Nothing = ({ prefix }: { prefix: Bytes }) => (
  <Empty>
    <NoKeys prefix={prefix} />
    <p>
      <a href={address("undo", { p: prefix })}>{t.undoChanges}</a>
    </p>
  </Empty>
);
