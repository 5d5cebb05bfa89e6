export default {
  base: './',
  build: { outDir: '../dist', emptyOutDir: true, modulePreload: { polyfill: false } },
};
