// What the user has typed in this tab, and not saved.
import { useLayoutEffect } from "preact/hooks";

let typedForms = 0;

export const hasTypedText = () => typedForms > 0;

/** useUnsaved lets the browser ask before a reload ends something. */
export function useUnsaved(unsaved: boolean): void {
  useLayoutEffect(() => {
    if (!unsaved) return;
    const ask = (e: Event) => e.preventDefault();
    addEventListener("beforeunload", ask);
    return () => removeEventListener("beforeunload", ask);
  }, [unsaved]);
}

/** useTypedText is useUnsaved for typed text. The end of a session tells of it, too. */
export function useTypedText(typed: boolean): void {
  useUnsaved(typed);
  useLayoutEffect(() => {
    if (!typed) return;
    typedForms++;
    return () => void typedForms--;
  }, [typed]);
}
