// Shows a value with numbers of lines. The first 64 KiB are enough for most questions.
import { useMemo, useState } from "preact/hooks";
import { type Bytes, fromArray, reveal, toArray, toText } from "../bytes.ts";
import { size } from "../format.ts";
import { t } from "../texts/texts.ts";
import { colour, type Format, hexLines, isJSON, tidy } from "./formats.ts";
import { Decoded } from "./object.tsx";

const shownFirst = 64 << 10;

function linesOf(value: Bytes, format: Format, all: boolean): string[] {
  const cut = all ? value : value.slice(0, format === "hex" ? shownFirst / 4 : shownFirst);
  if (format === "hex") return hexLines(cut);
  // The cut can be inside of a character.
  const text = toText(cut) ?? toText(cut.slice(0, -1)) ?? toText(cut.slice(0, -2)) ?? toText(cut.slice(0, -3));
  if (text === undefined) return new TextDecoder().decode(toArray(cut)).split("\n");
  return (format === "json" && cut === value && isJSON(text) ? tidy(text) : text).split("\n");
}

export function ValueView({ value, format }: { value: Bytes; format: Format }) {
  if (format !== "kubernetes") return <Lines value={value} format={format} />;
  return (
    <Decoded before="" after={value}>
      {({ after }) => <Lines value={fromArray(new TextEncoder().encode(after.replace(/\n$/, "")))} format="yaml" />}
    </Decoded>
  );
}

function Lines({ value, format }: { value: Bytes; format: Format }) {
  const [all, setAll] = useState(false);
  const lines = useMemo(() => linesOf(value, format, all), [value, format, all]);
  const part = format === "hex" ? shownFirst / 4 : shownFirst;
  if (value === "") return <p class="empty">{t.emptyValue}</p>;
  return (
    <>
      <pre class={format === "hex" ? "value hex" : "value"} tabIndex={0} aria-label={t.value}>
        {lines.map((line, i) => (
          <span class="line" key={i}>
            {colour(line, format).map((piece, j) => (
              <span key={j} class={piece.kind}>
                {reveal(piece.text, "\t")}
              </span>
            ))}
            {"\n"}
          </span>
        ))}
      </pre>
      {!all && value.length > part && (
        <p class="quiet">
          {t.partShown(size(part), size(value.length))}{" "}
          <button type="button" class="link" onClick={() => setAll(true)}>
            {t.showAll}
          </button>
        </p>
      )}
    </>
  );
}

/** download saves bytes under a name that holds nothing of a key: names of keys can deceive. */
export function download(parts: BlobPart[], name: string): void {
  const url = URL.createObjectURL(new Blob(parts, { type: "application/octet-stream" }));
  const a = document.createElement("a");
  a.href = url;
  a.download = name;
  a.click();
  setTimeout(() => URL.revokeObjectURL(url), 10_000);
}
