// Builds dist from src. The same sources give the same bytes. "node build.mjs --watch" builds again after changes.
import { createHash } from "node:crypto";
import { readFileSync, readdirSync, rmSync, watch, writeFileSync, mkdirSync, existsSync } from "node:fs";
import { build } from "esbuild";

async function run() {
  const result = await build({
    entryPoints: {
      app: "src/main.tsx",
      style: "src/style.css",
      icon: "src/icon.svg",
      bad: "src/icon-bad.svg",
    },
    outdir: "dist",
    entryNames: "[name]-[hash]",
    chunkNames: "[name]-[hash]",
    bundle: true,
    splitting: true,
    minify: true,
    format: "esm",
    target: "es2022",
    charset: "utf8",
    legalComments: "none", // LICENSES.txt has them all
    loader: { ".svg": "copy" },
    jsx: "automatic",
    jsxImportSource: "preact",
    metafile: true,
    write: false,
  });
  rmSync("dist", { recursive: true, force: true });
  mkdirSync("dist");
  const names = result.outputFiles.map((f) => f.path.split(/[\\/]/).pop());
  result.outputFiles.forEach((f, i) => writeFileSync(`dist/${names[i]}`, f.contents));
  // The script shares code with the pages that it loads later. The browser need not wait for it to ask for that.
  const app = Object.values(result.metafile.outputs).find((output) => output.entryPoint === "src/main.tsx");
  const shared = app.imports
    .filter((file) => file.kind === "import-statement")
    .map((file) => `<link rel="modulepreload" href="${file.path.replace("dist/", "")}">\n`);
  const page = readFileSync("src/index.html", "utf8")
    .replace(
      "ICON",
      names.find((n) => n.startsWith("icon-")),
    )
    .replace(
      "BAD",
      names.find((n) => n.startsWith("bad-")),
    )
    .replace(
      "STYLE",
      names.find((n) => n.startsWith("style-")),
    )
    .replace(
      "APP",
      names.find((n) => n.startsWith("app-")),
    )
    .replace("</head>", `${shared.join("")}</head>`);
  writeFileSync("dist/index.html", page);
  writeFileSync("dist/LICENSES.txt", licences(Object.keys(result.metafile.inputs)));
  writeFileSync("dist/SOURCE", `${sourceHash()}\n`);
}

// licences returns the licences of all packages that the built files contain.
function licences(inputs) {
  const found = new Set();
  for (const path of inputs) {
    const m = path.match(/node_modules\/((?:@[^/]+\/)?[^/]+)\//);
    if (m) found.add(m[1]);
  }
  return [...found]
    .sort()
    .map((name) => {
      const dir = `node_modules/${name}`;
      const { version, license } = JSON.parse(readFileSync(`${dir}/package.json`, "utf8"));
      const file = readdirSync(dir).find((f) => /^licen[sc]e/i.test(f));
      const text = file ? readFileSync(`${dir}/${file}`, "utf8").trim() : "";
      return `${name} ${version} (${license})\n\n${text}\n`;
    })
    .join(`\n${"-".repeat(80)}\n\n`);
}

// sourceHash is the hash that console_test.go compares: it tells a forgotten build.
function sourceHash() {
  const sha = (text) => createHash("sha256").update(text).digest("hex");
  const files = ["build.mjs", "package-lock.json", "package.json", "tsconfig.json"];
  const walk = (dir) => {
    for (const e of readdirSync(dir, { withFileTypes: true }).sort((a, b) => (a.name < b.name ? -1 : 1))) {
      if (e.isDirectory()) walk(`${dir}/${e.name}`);
      else files.push(`${dir}/${e.name}`);
    }
  };
  walk("src");
  return sha(files.map((f) => `${f} ${sha(readFileSync(f, "utf8").replaceAll("\r\n", "\n"))}\n`).join(""));
}

await run();
if (process.argv.includes("--watch") && existsSync("src")) {
  let timer;
  watch("src", { recursive: true }, () => {
    clearTimeout(timer);
    timer = setTimeout(
      () =>
        run().then(
          () => console.log("built"),
          (e) => console.error(e.message),
        ),
      100,
    );
  });
}
