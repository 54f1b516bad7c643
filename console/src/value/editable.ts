// The form in which a value is edited. A save changes only what the user has changed.
import { type Format, isJSON, tidy } from "./formats.ts";

interface Form {
  shown: (stored: string) => string;
  stored: (shown: string) => string;
}

const plain: Form = { shown: (text) => text, stored: (text) => text };

const windows: Form = {
  shown: (text) => text.replaceAll("\r\n", "\n"),
  stored: (text) => text.replaceAll("\n", "\r\n"),
};

const compactJSON: Form = {
  shown: (text) => (isJSON(text) ? tidy(text) : text),
  stored: (text) => (isJSON(text) ? text.replace(/("(?:[^"\\]|\\.)*")|\s+/g, "$1") : text),
};

/** formOf returns a form that gives the same text back. With mixed line ends, the editor shows each \r. */
export function formOf(text: string, format: Format): Form {
  const forms = format === "json" ? [compactJSON, windows] : [windows];
  return forms.find((f) => f.shown(text) !== text && f.stored(f.shown(text)) === text) ?? plain;
}
