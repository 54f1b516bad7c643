// Two texts side by side. The editor is loaded when somebody needs it.
import { useEffect, useRef, useState } from "preact/hooks";
import { t } from "../texts/texts.ts";
import type { Editor, EditorOptions } from "./editor.ts";

/** useEditor opens the editor again only for another old text or format: it owns what the user types. */
export function useEditor(o: EditorOptions) {
  const host = useRef<HTMLDivElement>(null);
  const editor = useRef<Editor | undefined>(undefined);
  const [error, setError] = useState("");
  useEffect(() => {
    let left = false;
    import("./editor.ts")
      .then(async ({ languageOf, open }) => {
        const language = await languageOf(o.format);
        if (!left) editor.current = open(host.current!, o, language);
      })
      .catch((e) => setError(e.message));
    return () => {
      left = true;
      editor.current?.close();
      editor.current = undefined;
    };
  }, [o.before, o.format, o.readOnly && o.after]);
  const element = error ? (
    <p class="bad" role="alert">
      {t.unreachable} {error}
    </p>
  ) : (
    <div class="editor" ref={host} />
  );
  return { editor, element };
}

export const Compare = (o: EditorOptions) => useEditor(o).element;
