// The runner's main process must have the variables too, which this module checks.
module.exports = () => void require("./shop.cjs");
