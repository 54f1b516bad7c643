// The rows of the page Keys: a list by position, and a tree by prefix. Both load what the screen shows.
import { signal } from "@preact/signals";
import { holds } from "../aim.ts";
import { type CallError, inspect, num } from "../api.ts";
import { type Bytes, fromBase64, range, toBase64 } from "../bytes.ts";
import type { Child, KeysPage, Row, TreePage } from "../types.ts";

const pageRows = 200;
const restMs = 80; // after a jump, until rows are loaded
const keptPages = 32;

/** KeyPages is a list of all keys below a prefix. One request at a time asks for the newest position. */
export class KeyPages {
  readonly changed = signal(0);
  count = 0;
  bytes = 0;
  loaded = false;
  error?: CallError;
  private pages = new Map<number, (Row & { name: Bytes })[]>();
  private wanted?: [first: number, last: number];
  private resting?: ReturnType<typeof setTimeout>;
  private busy = false;
  private stop = new AbortController();

  constructor(readonly prefix: Bytes) {
    this.want(0, 1);
  }

  row(i: number): (Row & { name: Bytes }) | undefined {
    return this.pages.get(Math.floor(i / pageRows))?.[i % pageRows];
  }

  want(first: number, last: number): void {
    // While the bar is dragged fast, a page would have left the screen before it arrives.
    const jump = this.wanted && Math.abs(first - this.wanted[0]) > pageRows;
    this.wanted = [first, last];
    clearTimeout(this.resting);
    this.resting = jump ? setTimeout(() => this.want(first, last), restMs) : undefined;
    if (!this.busy) this.load();
  }

  end(): void {
    clearTimeout(this.resting);
    this.stop.abort();
  }

  /** refresh asks again for what is on the screen. The old rows stay until the new ones are here. */
  async refresh(): Promise<boolean> {
    if (this.busy || !this.wanted) return false;
    this.error = undefined;
    const shown = Math.floor(this.wanted[0] / pageRows);
    for (const page of this.pages.keys()) if (page < shown || page > shown + 1) this.pages.delete(page);
    if (!(await this.fetch(shown, true))) return false;
    if (this.pages.has(shown + 1)) await this.fetch(shown + 1);
    await this.load(); // the list may have grown, or moved meanwhile
    return !this.error;
  }

  private missing(): number | undefined {
    if (!this.wanted || this.resting) return undefined;
    const last = Math.max(0, this.loaded ? Math.min(this.wanted[1], this.count) - 1 : 0);
    for (let page = Math.floor(this.wanted[0] / pageRows); page <= Math.floor(last / pageRows); page++) {
      if (!this.pages.has(page) && (!this.loaded || page * pageRows < this.count)) return page;
    }
    return undefined;
  }

  private async load(): Promise<void> {
    for (let page = this.missing(); page !== undefined && !this.error; page = this.missing()) await this.fetch(page);
  }

  /** fetch returns whether the page is current. */
  private async fetch(page: number, mayWait = false): Promise<boolean> {
    this.busy = true;
    try {
      const body = { ...range(this.prefix), position: String(page * pageRows), limit: pageRows };
      const a = await inspect<KeysPage>("keys", body, this.stop.signal);
      if (mayWait && holds("keys")) {
        this.busy = false;
        this.load(); // the user may have scrolled meanwhile
        return false;
      }
      this.pages.delete(page); // the newest page is the last one of the map
      this.pages.set(
        page,
        (a.rows ?? []).map((r) => ({ ...r, name: fromBase64(r.key) })),
      );
      if (this.pages.size > keptPages) this.pages.delete(this.pages.keys().next().value!);
      this.count = num(a.count);
      this.bytes = num(a.bytes);
      this.loaded = true;
      this.error = undefined;
    } catch (e) {
      this.error = e as CallError;
    }
    this.busy = false;
    if (!this.stop.signal.aborted) this.changed.value++;
    return !this.error;
  }
}

export interface Node extends Omit<Child, "name"> {
  name: Bytes;
  depth: number;
  open?: boolean;
  more?: "before" | "after"; // the row stands for children that are not loaded
}

interface Level {
  children: Child[];
  start: Bytes; // the name at which they begin, or "" for the first child
  next?: string;
}

interface Loading {
  start?: Bytes; // that of the loaded level, unless it is given
  from?: string; // the children from here on are added to the loaded ones
  descents?: number;
  mayWait?: boolean; // the user has not asked for it
}

const levelRows = 200;
const mostRows = 500; // of one answer
const fewRows = 20;
const mostDescents = 16; // levels that open by themselves, one below the other

/** Tree is the prefixes below a prefix. A level is loaded when it is opened, and goes on when its end is shown. */
export class Tree {
  readonly changed = signal(0);
  nodes: Node[] = [];
  total?: Child;
  error?: CallError;
  loaded = false;
  private levels = new Map<Bytes, Level>();
  private opened = new Set<Bytes>();
  private busy = new Set<Bytes>();
  private waiting = new Set<Bytes>(); // levels whose end was shown while they were busy
  private sought = new Map<Bytes, Bytes>(); // the child that a level must have, once it is loaded
  private stop = new AbortController();

  constructor(
    readonly prefix: Bytes,
    readonly separator: Bytes,
  ) {
    this.load(prefix);
  }

  end(): void {
    this.stop.abort();
  }

  toggle(name: Bytes, open = !this.opened.has(name)): void {
    if (open) this.opened.add(name);
    else this.opened.delete(name);
    if (open && !this.levels.has(name)) this.load(name);
    this.flatten();
  }

  /** reveal opens all prefixes above a key, and loads the rows that lead to it. */
  reveal(key: Bytes): void {
    if (!key.startsWith(this.prefix)) return;
    let above = this.prefix;
    for (let i = key.indexOf(this.separator, this.prefix.length); i >= 0; i = key.indexOf(this.separator, i + 1)) {
      const name = key.slice(0, i + this.separator.length);
      if (name === key) break;
      this.seek(above, name);
      this.toggle(name, true);
      above = name;
    }
    this.seek(above, key);
  }

  /** seek lets a large level begin at a child that is not among its loaded rows. "" is its first child. */
  seek(prefix: Bytes, name: Bytes): void {
    const level = this.levels.get(prefix);
    if (!level || this.busy.has(prefix)) return void this.sought.set(prefix, name);
    if (name < level.start || (level.next && name >= fromBase64(level.next))) this.load(prefix, { start: name });
  }

  more(of: Bytes): void {
    if (this.busy.has(of)) this.waiting.add(of);
    else this.load(of, { from: this.levels.get(of)?.next });
  }

  /** refresh asks again for all open levels, as far as they are loaded. It returns whether it has got them all. */
  async refresh(): Promise<boolean> {
    let current = this.busy.size === 0;
    for (const name of new Set([this.prefix, ...this.levels.keys()])) {
      if (name !== this.prefix && !this.opened.has(name)) {
        this.levels.delete(name);
        continue;
      }
      current = (await this.load(name, { mayWait: true })) && current;
    }
    return current;
  }

  /** children returns at least so many children of a prefix, if there are as many. */
  private async children(prefix: Bytes, from: string | undefined, wanted: number): Promise<TreePage> {
    const children: Child[] = [];
    for (;;) {
      const limit = Math.min(mostRows, wanted - children.length);
      const body = { prefix: toBase64(prefix), separator: toBase64(this.separator), from, limit };
      const page = await inspect<TreePage>("tree", body, this.stop.signal);
      children.push(...(page.children ?? []));
      if (!page.next || children.length >= wanted) return { ...page, children };
      from = page.next;
    }
  }

  /** load returns whether the level is current. */
  private async load(prefix: Bytes, how: Loading = {}): Promise<boolean> {
    if (this.busy.has(prefix)) return false;
    this.busy.add(prefix);
    const old = this.levels.get(prefix);
    const { start = old?.start ?? "", from, descents = 0, mayWait } = how;
    let isCurrent = false;
    try {
      const wanted = Math.max(levelRows, from ? 0 : (old?.children.length ?? 0));
      const a = await this.children(prefix, from ?? (toBase64(start) || undefined), wanted);
      if (!(mayWait && holds("keys"))) {
        const children = [...((from && old?.children) || []), ...(a.children ?? [])];
        this.levels.set(prefix, { children, start, next: a.next });
        if (prefix === this.prefix) this.total = a.total;
        this.error = undefined;
        this.loaded = isCurrent = true;
        // A deletion may have left no child from the start on.
        if (start && children.length === 0) this.sought.set(prefix, "");
        if (!old?.children.length && descents < mostDescents) await this.descend(a, descents + 1);
      }
    } catch (e) {
      this.error = e as CallError;
    }
    this.busy.delete(prefix);
    if (this.stop.signal.aborted) return false;
    this.flatten();
    const sought = this.sought.get(prefix);
    this.sought.delete(prefix);
    if (sought !== undefined) this.seek(prefix, sought);
    if (this.waiting.delete(prefix) && !from && this.levels.get(prefix)?.next) this.more(prefix);
    return isCurrent;
  }

  /**
   * descend opens a row that leaves no choice, or is only the separator. It also opens a row with nearly all keys,
   * unless its children would push the other rows off the screen.
   */
  private async descend({ children = [], total }: TreePage, descents: number): Promise<void> {
    const folders = children.filter((c) => !c.is_key);
    for (const folder of folders) {
      const name = fromBase64(folder.name);
      const part = num(folder.keys) / num(total?.keys);
      const only = name === this.separator || (folders.length === 1 && part > 0.5);
      if (!only && part < 0.9) continue;
      if (only) this.opened.add(name);
      await this.load(name, { descents });
      if (!only && (this.levels.get(name)?.children.length ?? Infinity) <= fewRows) this.opened.add(name);
    }
  }

  private flatten(): void {
    const out: Node[] = [];
    const add = (prefix: Bytes, depth: number) => {
      const level = this.levels.get(prefix);
      if (level?.start) out.push({ name: prefix, depth, more: "before" });
      for (const child of level?.children ?? []) {
        const name = fromBase64(child.name);
        const open = !child.is_key && this.opened.has(name);
        out.push({ ...child, name, depth, open });
        if (open) add(name, depth + 1);
      }
      if (level?.next) out.push({ name: prefix, depth, more: "after" });
    };
    add(this.prefix, 0);
    this.nodes = out;
    this.changed.value++;
  }
}
