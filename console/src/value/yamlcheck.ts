// Finds the first error in YAML, also those that the parser lets pass.
import { Composer, isAlias, isMap, isScalar, Lexer, Parser, visit } from "yaml";

/** YAML allows neither these control characters, nor the two that are no characters. */
// biome-ignore lint/suspicious/noControlCharactersInRegex: it looks for them
const notInYAML = /[\0-\x08\x0b\x0c\x0e-\x1f\x7f-\x84\x86-\x9f\ufffe\uffff]/;

const tokensAtOnce = 20_000;

/** documentsOf lets the page draw in between. Its security policy allows no worker. */
async function documentsOf(text: string) {
  const parser = new Parser();
  const parts = [];
  let tokens = 0;
  const pause = () => tokens >= tokensAtOnce && new Promise((go) => setTimeout(go));
  for (const token of new Lexer().lex(text)) {
    parts.push(...parser.next(token));
    if (++tokens % tokensAtOnce === 0) await pause();
  }
  parts.push(...parser.end());
  await pause();
  // The library's own checks of keys and aliases take time with the square of their number.
  const documents = [...new Composer({ uniqueKeys: false, intAsBigInt: true }).compose(parts)];
  await pause();
  return documents;
}

export async function firstError(text: string): Promise<{ at: number; message: string } | undefined> {
  const documents = await documentsOf(text);
  let first = { at: text.search(notInYAML), message: "A control character" };
  const found = (at: number, message: string) => {
    if (first.at < 0 || at < first.at) first = { at, message };
  };
  for (const document of documents) {
    for (const error of document.errors) found(error.pos[0], error.message);
    const unclosed = new Set(document.errors.filter((e) => /closing .quote/.test(e.message)).map((e) => e.pos[0]));
    const anchors = new Set<string>();
    visit(document, {
      Node(_, node) {
        const [from, to] = node.range ?? [0, 0];
        if (node.anchor) anchors.add(node.anchor);
        if (isAlias(node) && !anchors.has(node.source)) found(from, `No anchor &${node.source}`);
        // The parser reports a quote where it gives up the search for its end.
        if (isScalar(node) && unclosed.has(to)) found(from, "Missing closing quote");
        if (!isMap(node)) return;
        const keys = new Set<unknown>();
        for (const key of node.items.map((pair) => pair.key).filter(isScalar)) {
          if (keys.has(key.value)) found(key.range?.[0] ?? from, "Map keys must be unique");
          keys.add(key.value);
        }
      },
    });
  }
  return first.at < 0 ? undefined : first;
}
