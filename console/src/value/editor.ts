// The editor and the comparison: CodeMirror, which the browser loads at the first edit. It lives in a shadow root:
// there its styles need no exception from the page's security policy.
import { defaultKeymap, history, historyKeymap, indentWithTab } from "@codemirror/commands";
import { HighlightStyle, StreamLanguage, bracketMatching, indentUnit, syntaxHighlighting } from "@codemirror/language";
import { MergeView, unifiedMergeView } from "@codemirror/merge";
import { search, searchKeymap } from "@codemirror/search";
import { EditorState, type Extension, Text } from "@codemirror/state";
import { EditorView, drawSelection, highlightSpecialChars, keymap, lineNumbers } from "@codemirror/view";
import { tags } from "@lezer/highlight";
import type { Format } from "./formats.ts";

const colours = HighlightStyle.define([
  { tag: [tags.propertyName, tags.tagName, tags.definition(tags.variableName)], color: "var(--accent)" },
  { tag: tags.string, color: "var(--text)" },
  { tag: [tags.number, tags.bool, tags.null, tags.atom, tags.heading, tags.attributeName], color: "var(--series-1)" },
  { tag: tags.comment, color: "var(--quiet)" },
]);

const look = EditorView.theme({
  "&": { color: "var(--text)", backgroundColor: "var(--surface)", fontSize: "13px", height: "100%" },
  ".cm-content": {
    fontFamily: 'ui-monospace, SFMono-Regular, Menlo, Consolas, "DejaVu Sans Mono", monospace',
    caretColor: "var(--text)",
  },
  ".cm-gutters": { backgroundColor: "var(--sunken)", color: "var(--quiet)", border: "none" },
  "&.cm-focused": { outline: "2px solid var(--accent)", outlineOffset: "-2px" },
  ".cm-cursor": { borderLeftColor: "var(--text)" },
  "&.cm-focused .cm-selectionBackground, .cm-selectionBackground": { backgroundColor: "var(--accent-bg) !important" },
  "&.cm-merge-a .cm-changedLine, .cm-deletedChunk": { backgroundColor: "var(--bad-bg)" },
  "&.cm-merge-b .cm-changedLine, .cm-changedLine, .cm-insertedLine": { backgroundColor: "var(--add-bg)" },
  "&.cm-merge-a .cm-changedText, .cm-deletedChunk .cm-deletedText": { background: "none", color: "var(--bad)" },
  "&.cm-merge-b .cm-changedText, .cm-changedText": { background: "none", color: "var(--add)" },
  ".cm-panels": { backgroundColor: "var(--sunken)", color: "var(--text)" },
});

export interface EditorOptions {
  before?: string; // without it, the editor is a field with one text
  after: string;
  format: Format;
  label: string;
  readOnly?: boolean;
  autofocus?: boolean;
  /** The text cannot change for the moment. */
  locked?: () => boolean;
  onChange?: (text: string) => void;
  /** onPaste returns what is inserted. `around` is the text outside of the selection. */
  onPaste?: (pasted: string, around: string) => string;
  /** onCopy returns what the clipboard gets. */
  onCopy?: (text: string) => string;
}

export interface Editor {
  /** replace is one step that the user can take back. */
  replace: (text: string) => void;
  close: () => void;
}

const editorOf = (view: EditorView, close: () => void): Editor => ({
  replace: (insert) => view.dispatch({ changes: { from: 0, to: view.state.doc.length, insert } }),
  close,
});

/** languageOf loads the grammar of one format. */
export async function languageOf(format: Format): Promise<Extension> {
  switch (format) {
    case "json":
      return (await import("@codemirror/lang-json")).json();
    case "yaml":
      return (await import("@codemirror/lang-yaml")).yaml();
    case "xml":
      return (await import("@codemirror/lang-xml")).xml({ autoCloseTags: false });
    case "toml":
      return StreamLanguage.define((await import("@codemirror/legacy-modes/mode/toml")).toml);
    case "ini":
      return StreamLanguage.define((await import("@codemirror/legacy-modes/mode/properties")).properties);
    default:
      return [];
  }
}

/** open shows two texts side by side, the older one on the left. On narrow screens they share one column. */
export function open(host: HTMLElement, o: EditorOptions, language: Extension): Editor {
  const root = host.shadowRoot ?? host.attachShadow({ mode: "open" });
  const parent = document.createElement("div");
  parent.style.height = "100%";
  root.replaceChildren(parent);
  const shared: Extension = [
    EditorState.lineSeparator.of("\n"), // otherwise each \r is lost
    lineNumbers(),
    highlightSpecialChars(),
    drawSelection(),
    bracketMatching(),
    search({ top: true }),
    language,
    syntaxHighlighting(colours),
    look,
    EditorView.lineWrapping,
    indentUnit.of("  "),
    keymap.of([...searchKeymap, ...historyKeymap, ...defaultKeymap]),
  ];
  const fixed = [EditorState.readOnly.of(true), EditorView.contentAttributes.of({ "aria-label": o.label })];
  const own = o.readOnly
    ? fixed
    : [
        history(),
        o.before === undefined ? [] : keymap.of([indentWithTab]), // in a form, Tab leads to the next field
        EditorState.changeFilter.of(() => !o.locked?.()),
        EditorView.clipboardOutputFilter.of((text) => o.onCopy?.(text) ?? text),
        EditorView.clipboardInputFilter.of((text, state) => {
          const { from, to } = state.selection.main;
          return o.onPaste?.(text, state.sliceDoc(0, from) + state.sliceDoc(to)) ?? text;
        }),
        EditorView.contentAttributes.of({ "aria-label": o.label }),
        EditorView.updateListener.of((u) => u.docChanged && o.onChange?.(u.state.doc.toString())),
      ];
  // Who edits needs all lines.
  const collapseUnchanged = o.readOnly ? { margin: 3, minSize: 12 } : undefined;
  if (o.before === undefined || host.clientWidth < 700) {
    const original = o.before === undefined ? undefined : Text.of(o.before.split("\n"));
    const merge = original ? unifiedMergeView({ original, mergeControls: false, collapseUnchanged }) : [];
    const view = new EditorView({ parent, root, doc: o.after, extensions: [shared, own, merge] });
    if (o.autofocus) view.focus();
    return editorOf(view, () => view.destroy());
  }
  const view = new MergeView({
    parent,
    root,
    collapseUnchanged,
    gutter: false,
    a: { doc: o.before, extensions: [shared, fixed] },
    b: { doc: o.after, extensions: [shared, own] },
  });
  view.dom.style.height = "100%";
  view.dom.style.overflow = "auto";
  if (o.autofocus) view.b.focus();
  return editorOf(view.b, () => view.destroy());
}
