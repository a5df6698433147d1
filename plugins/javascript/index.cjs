const { stateOfFile } = require("./src/file.cjs");

exports.binary = require("node:path").join(__dirname, "bin", "quorate");

exports.shareData = () => {
  stateOfFile().sharesData = true;
};
