// Loads a file of src for a test in Node, which has no page.
import { build } from "esbuild";

const media = { matches: false, addEventListener() {} };
Object.assign(globalThis, {
  localStorage: { getItem: () => null, setItem() {} },
  sessionStorage: { getItem: () => null },
  matchMedia: () => media,
  document: { documentElement: { dataset: {} } },
  location: { hash: "" },
});
Object.defineProperty(globalThis, "navigator", { value: { language: "en" } });

export async function load(file) {
  const options = { bundle: true, format: "esm", write: false, jsx: "automatic", jsxImportSource: "preact" };
  const { outputFiles } = await build({
    ...options,
    entryPoints: [new URL(`../src/${file}`, import.meta.url).pathname],
  });
  return import(`data:text/javascript;base64,${Buffer.from(outputFiles[0].contents).toString("base64")}`);
}
