// The package is CommonJS. A dynamic import of it would have only a default export in the built console.
export { parseXml } from "@rgrove/parse-xml";
