using System.Collections.Immutable;
using System.Text.Json.Nodes;
using Quorate.Client;

namespace Quorate.Lab.Lessons.Trials;

/// <summary>
/// A client counts up by one, again and again, and asks all nodes in turn; the answers of one of them are lost. Without an answer it either begins anew, or sends the same
/// transaction once more: that compares the counter with what it was before, so that it cannot happen twice.
/// </summary>
internal static class Counting
{
    private const int Times = 45;
    private const string Key = "lesson/count";

    // The nodes are on this machine; who has not answered by then will not.
    private static readonly TimeSpan Patience = TimeSpan.FromMilliseconds(400);

    public static async Task<JsonObject> RunAsync(ImmutableArray<Uri> nodes, string way, CancellationToken stop)
    {
        QuorateClient[] clients = [.. nodes.Select(static node => new QuorateClient(new QuorateClientOptions { Endpoints = { node }, CallTimeout = Patience }))];
        try
        {
            (int writes, int reads) = (0, 0);
            await SureAsync(kv => kv.DeleteAsync(Key, cancellationToken: stop));
            for (int i = 0; i < Times; i++)
            {
                while (true)
                {
                    KeyValue? before = await SureAsync(kv => kv.GetAsync(Key, cancellationToken: stop));
                    Txn step = Txn.If(Compare.ModRevision(Key, Relation.Equal, before?.ModRevision ?? 0)).Then(Op.Put(Key, Trial.Text(Trial.NumberOf(before) + 1)));
                    if (await TryAsync(step)) { break; }
                    if (way == "again") { continue; } // It may have happened, and then counts twice.
                    while (!await TryAsync(step)) { stop.ThrowIfCancellationRequested(); }
                    break;
                }
            }

            long counter = Trial.NumberOf(await SureAsync(kv => kv.GetAsync(Key, cancellationToken: stop)));
            await SureAsync(kv => kv.DeleteAsync(Key, cancellationToken: stop));
            return new JsonObject { [way == "again" ? "counter" : "counterWithCompare"] = counter, ["counted"] = Times };

            // Whether an answer came. Nobody else changes the counter: that the comparison fails says that it has happened before.
            async Task<bool> TryAsync(Txn txn)
            {
                try
                {
                    await clients[writes++ % clients.Length].Kv.CommitAsync(txn, stop);
                    return true;
                }
                catch (QuorateException)
                {
                    return false;
                }
            }

            async Task<T> SureAsync<T>(Func<KvClient, Task<T>> call)
            {
                while (true)
                {
                    try
                    {
                        return await call(clients[reads % clients.Length].Kv);
                    }
                    catch (QuorateException)
                    {
                        stop.ThrowIfCancellationRequested();
                        reads++; // The next node, from now on.
                    }
                }
            }
        }
        finally
        {
            foreach (QuorateClient client in clients) { client.Dispose(); }
        }
    }
}
