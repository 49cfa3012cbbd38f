// SPDX-License-Identifier: Apache-2.0
//
// The peer of each_rate. For each line "WORKFLOWS STEPS" of its input, it runs
// so many workflows of DBOS at once, and prints their steps a second.

const { createInterface } = require("node:readline");
const { DBOS } = require("@dbos-inc/dbos-sdk");

const step = DBOS.registerStep(async () => {}, { name: "step" });
const workflow = DBOS.registerWorkflow(
  async (steps) => {
    for (let n = 0; n < steps; ++n) await step();
  },
  { name: "workflow" },
);

async function main(systemDatabaseUrl) {
  DBOS.setConfig({ name: "bench", systemDatabaseUrl, logLevel: "error" });
  await DBOS.launch();
  for await (const line of createInterface({ input: process.stdin })) {
    const [length, steps] = line.split(" ").map(Number);
    const began = performance.now();
    await Promise.all(Array.from({ length }, () => workflow(steps)));
    console.log(String((length * steps * 1000) / (performance.now() - began)));
  }
  await DBOS.shutdown();
}

main(process.argv[2]);
