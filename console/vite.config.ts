import { readFileSync } from "node:fs";
import { defineConfig, type Plugin } from "vite";

/** These packages are compiled into the page, so their licences go with the page. */
const licences: Plugin = {
  name: "licences",
  generateBundle() {
    const source = ["preact", "uqr"]
      .map((name) => `${name}\n\n${readFileSync(`node_modules/${name}/LICENSE`, "utf8")}`)
      .join("\n");
    this.emitFile({ type: "asset", fileName: "third-party.txt", source });
  },
};

export default defineConfig({
  plugins: [licences],
  build: {
    outDir: "../build/release/share/custos/console",
    emptyOutDir: true,
    assetsInlineLimit: 0, // the Content-Security-Policy allows no data: URL
    modulePreload: false,
  },
});
