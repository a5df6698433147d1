using System.Collections.Immutable;
using System.Diagnostics;
using System.Text.Json.Nodes;
using Quorate.DynamoDb.Machine.Sites;

namespace Quorate.DynamoDb.Verbs.Cap;

/// <summary>Runs the load on one of the two keyspaces, and inspects its replicas.</summary>
internal sealed class CapSide(CapPlan plan, bool hasSites, ImmutableArray<CapClient> clients, CancellationToken stop)
{
    private const int KeysPerClient = 5;
    private const string WarmUpKey = "warm-up"; // Its items have a tick after the run, so no figure includes them.

    private static readonly TimeSpan MaxWait = TimeSpan.FromSeconds(30);

    private readonly CapHistory _history = new(plan);
    private readonly long _created = Stopwatch.GetTimestamp();
    private readonly Lock _lock = new();
    private readonly JsonObject _results = [];

    private TimeSpan Now => Stopwatch.GetElapsedTime(_created);

    /// <summary>Creates the table, and waits until every member and every site serves it.</summary>
    public async Task PrepareAsync()
    {
        await RetryAsync(clients[0].CreateTableAsync);
        foreach (CapClient client in clients)
        {
            await RetryAsync(() => client.ScanAsync(hasSites ? "all" : "any"));
            await RetryAsync(() => client.PutAsync(new($"{WarmUpKey}-{client.Member}", plan.EndTick, client.Member)));
            await RetryAsync(() => client.ReadNewestAsync(WarmUpKey));
        }
    }

    /// <summary>Sends one write and one read to each member.</summary>
    public Task SendAsync(int tick) => Task.WhenAll(
        Enumerable.Range(0, clients.Length).SelectMany(i => (Task[])[WriteAsync(i, tick), ReadAsync(i, tick)]));

    /// <summary>Measures how long the members take to agree on what was written before the partition healed.</summary>
    public async Task TimeConvergenceAsync()
    {
        TimeSpan healed = Now;
        _history.NoteHealed(healed);
        await AwaitAgreementAsync(plan.HealTick);
        lock (_lock) { _results["converged"] = Math.Ceiling((Now - healed).TotalMilliseconds); }
    }

    /// <summary>After the load, finds the conflicts, and the acknowledged items that are missing.</summary>
    public async Task AuditAsync()
    {
        HashSet<CapItem> items = await AwaitAgreementAsync(plan.EndTick);
        HashSet<CapItem> acknowledged =
            [.. _history.Acknowledged().Select(static write => new CapItem(write.Key, write.Tick, write.Member))];
        IEnumerable<JsonNode?> records = hasSites
            ? (await RetryAsync(() => clients[0].ScanAsync("all", ConflictTable.Definition.Name))).Items
            : [];
        JsonNode[] conflicts =
        [
            .. records.Select(static record => CapItem.Parse(record!["lost"]!["M"])).Select(lost => new JsonObject
            {
                ["key"] = lost.Key,
                ["lost"] = lost.Member,
                ["kept"] = items.FirstOrDefault(item => item.Key == lost.Key)?.Member ?? "",
                ["wasAcknowledged"] = acknowledged.Contains(lost),
            }),
        ];
        lock (_lock)
        {
            _results["conflicts"] = new JsonArray(conflicts);
            _results["missing"] = acknowledged.Count(item => !item.IsShared && !items.Contains(item));
            _results["unacknowledged"] = items.Count(item => !acknowledged.Contains(item));
        }
    }

    public JsonObject ToJson()
    {
        JsonObject json;
        lock (_lock) { json = _results.DeepClone().AsObject(); }
        json["members"] = _history.ToJson();
        return json;
    }

    // The clients take turns to be the last that writes the shared item of a second.
    private async Task WriteAsync(int client, int tick)
    {
        (int second, int within) = Math.DivRem(tick, CapPlan.TicksPerSecond);
        bool isShared = within == 2 * ((client + second) % clients.Length);
        string key = isShared ? $"{CapItem.SharedPrefix}{second}" : KeyOf(client, tick);
        (string member, TimeSpan sent) = (clients[client].Member, Now);
        CapResponse response = await clients[client].PutAsync(new(key, tick, member));
        _history.AddWrite(new(member, key, tick, sent, Now, response.Outcome));
    }

    // A client reads what each of the others wrote in the tick before, in turn.
    private async Task ReadAsync(int client, int tick)
    {
        int writer = (client + 1 + (tick % (clients.Length - 1))) % clients.Length;
        (string key, TimeSpan sent) = (KeyOf(writer, tick + KeysPerClient - 1), Now);
        CapResponse response = await clients[client].ReadNewestAsync(key);
        int newest = response.Items.Select(CapItem.Parse).FirstOrDefault()?.Tick ?? -1;
        _history.AddRead(new(clients[client].Member, key, tick, sent, Now, response.Outcome), newest);
    }

    private string KeyOf(int client, int tick) => $"{clients[client].Member}-{tick % KeysPerClient}";

    // Reads the local replica of each member until all have the same items from before a tick, and returns these.
    private async Task<HashSet<CapItem>> AwaitAgreementAsync(int tick)
    {
        for (TimeSpan until = Now + MaxWait; Now < until; await Task.Delay(CapPlan.Tick, stop))
        {
            CapResponse[] scans = await Task.WhenAll(clients.Select(one => one.ScanAsync(hasSites ? "1" : "any")));
            HashSet<CapItem>[] replicas =
                [.. scans.Select(scan => scan.Items.Select(CapItem.Parse).Where(item => item.Tick < tick).ToHashSet())];
            if (scans.All(static scan => scan.IsOk) && replicas.All(replicas[0].SetEquals)) { return replicas[0]; }
        }

        throw new TimeoutException($"The members did not return the same items within {MaxWait.TotalSeconds} s.");
    }

    private async Task<CapResponse> RetryAsync(Func<Task<CapResponse>> send)
    {
        for (TimeSpan until = Now + MaxWait; ; await Task.Delay(CapPlan.Tick, stop))
        {
            CapResponse response = await send();
            if (response.IsOk) { return response; }
            if (Now > until) { throw new TimeoutException(response.Error); }
        }
    }
}
