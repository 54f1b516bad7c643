// Tells whether a text is valid in its format: while the user types, and before it is saved.
import { useEffect, useState } from "preact/hooks";
import { reveal } from "../bytes.ts";
import { ask } from "../parts/dialog.tsx";
import { t } from "../texts/texts.ts";
import { check, isChecked } from "./check.ts";
import type { Format } from "./formats.ts";

const typingPause = 200; // milliseconds

interface Complaint {
  title: string;
  detail: string;
}

async function complaintAbout(text: string, format: Format): Promise<Complaint | undefined> {
  const name = t.formats[format];
  try {
    const problem = await check(text, format);
    return problem && { title: t.notValid(name, String(problem.line)), detail: reveal(problem.message) };
  } catch (error) {
    return { title: t.notChecked(name), detail: (error as Error).message };
  }
}

/** maySave asks the user about a text that is not known to be valid. */
export async function maySave(text: string, format: Format): Promise<boolean> {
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
  const [result, setResult] = useState<{ complaint?: Complaint }>();
  useEffect(() => {
    let current = true;
    const timer = setTimeout(async () => {
      const complaint = await complaintAbout(text, format);
      if (current) setResult({ complaint });
    }, typingPause);
    return () => {
      current = false;
      clearTimeout(timer);
    };
  }, [text, format]);
  const complaint = result?.complaint;
  return (
    <span class={complaint ? "bad grow" : "quiet grow"} role="status">
      {complaint
        ? [complaint.title, complaint.detail].filter(Boolean).join(" · ")
        : result && isChecked(format) && t.valid(t.formats[format])}
    </span>
  );
}
