// The box of a table. It says so if the table is wider. On a phone, the style sheet makes a card of each row.
import type { ComponentChildren } from "preact";
import { useLayoutEffect, useRef, useState } from "preact/hooks";
import { t } from "../texts/texts.ts";

interface Props {
  label: string;
  children: ComponentChildren;
  [more: string]: unknown;
}

export function Scroll({ label, children, ...rest }: Props) {
  const box = useRef<HTMLElement>(null);
  const [wide, setWide] = useState(false);
  const [more, setMore] = useState(false);
  const measure = () => {
    if (!box.current) return;
    const hidden = box.current.scrollWidth - box.current.clientWidth;
    setWide(hidden > 1);
    setMore(hidden - box.current.scrollLeft > 1);
  };
  useLayoutEffect(() => {
    if (!box.current) return;
    const resized = new ResizeObserver(() => requestAnimationFrame(measure));
    for (const element of [box.current, ...box.current.children]) resized.observe(element);
    return () => resized.disconnect();
  }, []);
  // A card has the title of the column above each value.
  useLayoutEffect(() => {
    const [head, ...rows] = box.current?.querySelectorAll("tr") ?? [];
    for (const row of rows) {
      for (const cell of row.cells) {
        const title = (cell.colSpan === 1 && head.cells[cell.cellIndex]?.textContent) || "";
        if (cell.dataset.title !== title) cell.dataset.title = title;
      }
    }
  });
  return (
    <div class="table">
      {wide && <p class="sideways">{t.scrollsSideways} →</p>}
      <section
        class={more ? "scroll more" : "scroll"}
        aria-label={label}
        tabIndex={wide ? 0 : undefined}
        ref={box}
        onScroll={measure}
        {...rest}
      >
        {children}
      </section>
    </div>
  );
}
