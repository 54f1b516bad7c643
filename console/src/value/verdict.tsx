// Tells whether a text is valid in its format: while the user types, and before it is saved.
import { useEffect, useState } from "preact/hooks";
import { reveal } from "../bytes.ts";
import { ask } from "../parts/dialog.tsx";
import { t } from "../texts/texts.ts";
import { type Format, isChecked } from "./formats.ts";

/** A parser keeps the page busy, so a larger text is checked only when it is saved. */
const checkedWhileTyping = 128 << 10; // characters

interface Complaint {
  title: string;
  detail: string;
}

/** TOML 1.1 allows things that the readers of 1.0 refuse. */
const validName = (format: Format) => (format === "toml" ? "TOML 1.1" : t.formats[format]);

async function complaintAbout(text: string | undefined, format: Format): Promise<Complaint | undefined> {
  const name = t.formats[format];
  if (!isChecked(format)) return undefined;
  if (text === undefined) return { title: t.notChecked(name), detail: t.notUTF8 };
  try {
    const { check } = await import("./check.ts");
    const problem = await check(text, format);
    return problem && { title: t.notValid(name, String(problem.line)), detail: reveal(problem.message) };
  } catch (error) {
    return { title: t.notChecked(name), detail: (error as Error).message };
  }
}

/** maySave asks the user about a text that is not known to be valid. It is undefined for bytes that are no text. */
export async function maySave(text: string | undefined, format: Format): Promise<boolean> {
  const complaint = await complaintAbout(text, format);
  if (!complaint) return true;
  const explanation = (
    <>
      {complaint.detail && <p class="mono">{complaint.detail}</p>}
      <p>{t.readersMayFail}</p>
    </>
  );
  return ask(complaint.title, explanation, t.saveAnyway);
}

export function Verdict({ text, format }: { text: string; format: Format }) {
  const [result, setResult] = useState<{ format: Format; complaint?: Complaint }>();
  const isLarge = text.length > checkedWhileTyping;
  useEffect(() => {
    let current = true;
    if (!isLarge) complaintAbout(text, format).then((complaint) => current && setResult({ format, complaint }));
    return () => {
      current = false;
    };
  }, [text, format]);
  const complaint = isLarge ? undefined : result?.complaint;
  const says = () => {
    if (!isChecked(format)) return "";
    if (isLarge) return t.checkedAtSave(t.formats[format]);
    if (result?.format !== format) return "";
    return complaint ? `${complaint.title} · ${complaint.detail}` : t.valid(validName(format));
  };
  return (
    <span class={complaint ? "verdict bad" : "verdict quiet"} role="status">
      {says()}
    </span>
  );
}
