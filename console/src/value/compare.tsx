// Two texts side by side. The editor is loaded when somebody needs it.
import { useEffect, useRef, useState } from "preact/hooks";
import { t } from "../texts/texts.ts";
import type { EditorOptions } from "./editor.ts";

export function Compare(o: EditorOptions) {
  const host = useRef<HTMLDivElement>(null);
  const [error, setError] = useState("");
  useEffect(() => {
    let close = () => {};
    let left = false;
    import("./editor.ts")
      .then(async (editor) => {
        const language = await editor.languageOf(o.format);
        if (!left) close = editor.open(host.current!, o, language);
      })
      .catch((e) => setError(e.message));
    return () => {
      left = true;
      close();
    };
  }, [o.before, o.format, o.readOnly && o.after]);
  return error ? (
    <p class="bad" role="alert">
      {t.unreachable} {error}
    </p>
  ) : (
    <div class="editor" ref={host} />
  );
}
