// The field of a form for a value. It is the editor, because a textarea changes the line ends.
import { useEffect, useRef, useState } from "preact/hooks";
import { type FormState, Select, typingPause } from "../parts/form.tsx";
import { t } from "../texts/texts.ts";
import { useEditor } from "./compare.tsx";
import { compact, type Format, isJSON, tidy } from "./formats.ts";
import { joinLines, type Lines, pasteLines } from "./lineends.ts";
import { Verdict } from "./verdict.tsx";

interface ValueFieldProps<V extends Lines> {
  of: FormState<V>;
  before?: string; // stands beside the text
  /** formatOf returns the format in which a text is checked. */
  formatOf: (stored: string) => Format;
  /** The colours stay while the user types. */
  colours?: Format;
  autofocus?: boolean;
}

export function ValueField<V extends Lines>(props: ValueFieldProps<V>) {
  const { of, before, formatOf, colours = "text", autofocus } = props;
  const form = useRef(of);
  form.current = of;
  const set = (changes: Partial<Lines>) => form.current.set(changes as Partial<V>);
  const { editor, element } = useEditor({
    before,
    after: of.values.text,
    format: colours,
    label: t.value,
    autofocus,
    locked: () => form.current.busy,
    onChange: (text) => set({ text }),
    onCopy: (text) => joinLines({ text, ends: form.current.values.ends }),
    onPaste: (pasted, around) => {
      const { text, ends } = pasteLines(pasted, { text: around, ends: form.current.values.ends });
      set({ ends });
      return text;
    },
  });

  // The guess and the check read the whole text, so they wait for a pause.
  const settle = () => {
    const stored = joinLines(form.current.values);
    const format = formatOf(stored);
    return { stored, format, isJSON: format === "json" && isJSON(stored) };
  };
  const [settled, setSettled] = useState(settle);
  useEffect(() => {
    const timer = setTimeout(() => setSettled(settle()), typingPause);
    return () => clearTimeout(timer);
  }, [of.values]);

  const box = useRef<HTMLDivElement>(null);
  useEffect(() => {
    const save = (e: KeyboardEvent) => {
      if (!(e.ctrlKey || e.metaKey) || e.key.toLowerCase() !== "s") return;
      e.preventDefault();
      box.current?.closest("form")?.querySelector<HTMLElement>("[type=submit]")?.click();
    };
    addEventListener("keydown", save);
    return () => removeEventListener("keydown", save);
  }, []);

  const isIndented = settled.stored.trim().includes("\n");
  const layOut = () => {
    const { text } = of.values;
    if (isJSON(text))
      editor.current?.replace((isIndented ? compact(text) : tidy(text)) + text.slice(text.trimEnd().length));
  };
  return (
    <div ref={box} class={before === undefined ? "field value-field single" : "field value-field"}>
      {before === undefined && <span class="quiet">{t.value}</span>}
      {element}
      <div class="bar">
        <Verdict text={settled.stored} format={settled.format} />
        {settled.isJSON && (
          <button type="button" onClick={layOut}>
            {isIndented ? t.compactJSON : t.indentJSON}
          </button>
        )}
        {of.values.text.includes("\n") && (
          <Select
            of={of}
            name="ends"
            label={t.lineEnds}
            options={[
              ["lf", of.values.text.includes("\r\n") ? t.mixedLineEnds : "LF"],
              ["crlf", "CRLF"],
            ]}
          />
        )}
      </div>
    </div>
  );
}
