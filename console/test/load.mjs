// Loads files of src for a test in Node, which has no page.
import { build } from "esbuild";

const media = { matches: false, addEventListener() {} };
Object.assign(globalThis, {
  localStorage: { getItem: () => null, setItem() {} },
  sessionStorage: { getItem: () => null },
  matchMedia: () => media,
  document: { documentElement: { dataset: {} }, querySelector: () => ({ content: "{}" }) },
  location: { hash: "" },
});
Object.defineProperty(globalThis, "navigator", { value: { language: "en" } });

/** Files that are loaded together share their state. */
export async function load(...files) {
  const options = { bundle: true, format: "esm", write: false, jsx: "automatic", jsxImportSource: "preact" };
  const { outputFiles } = await build({
    ...options,
    stdin: {
      contents: files.map((file) => `export * from "./${file}";`).join(""),
      resolveDir: `${import.meta.dirname}/../src`,
    },
  });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}
