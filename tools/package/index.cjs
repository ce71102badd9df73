// The package entry point for `require`. Jest evaluates modules in a sandbox that cannot load an ES module,
// and in which Node's errors are not instances of `Error`. This loads the ES module outside any sandbox, so
// `require` and `import` also share one copy of it.
const realProcess = require('node:vm').runInThisContext('process');

module.exports = realProcess.getBuiltinModule('node:module').createRequire(__filename)('./index.mjs');
