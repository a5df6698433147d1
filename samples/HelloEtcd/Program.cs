using Quorate.Client;

using var client = new QuorateClient(args[0].Split(','));

await client.Kv.PutAsync("config/color", "blue");
KeyValue? color = await client.Kv.GetAsync("config/color");
Console.WriteLine($"color: {color?.Value}");

// The transaction writes only if this process still holds the lock.
await using LockHandle held = await client.LockAsync("report");
TxnResult result = await client.Kv.CommitAsync(Txn.If(held.StillHeld).Then(Op.Put("reports/last", "today")));
Console.WriteLine($"written under the lock: {result.Succeeded}");
