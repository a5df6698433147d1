using System.Globalization;
using Quorate.Core;
using Quorate.FrontDoors.Dashboard.Reports;
using Quorate.FrontDoors.Traces;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

// Batches that took long, were refused, or are traced; SLOWLOG has settings and words of its own.
internal sealed partial class RedisSession
{
    private RequestTimes? _times; // Of the batch, if it was slow, or somebody traces.
    private string? _refusal; // What its client was told in place of its replies.

    private void NoteRequest(long begun, TimeSpan took)
    {
        if (_specs.Count == 0) { return; }
        if ((took >= RequestTimes.Slow || _refusal is not null) && Keyspace.SlowRequests.TryEnter()) { Keyspace.SlowRequests.Recent.Add(Describe(took)); }

        // Its clients have no place for what they trace: traces begin here.
        if (Keyspace.SlowRequests.Traces is { } traces && traces.Wants(null, _times, out _)) { traces.Add(Trace(begun, took)); }
    }

    private SlowRequest Describe(TimeSpan took)
    {
        byte[]? key = null;
        CommandSpec spec = _specs[0]; // The others were as slow.

        // The dashboard's users are not this keyspace's, so they see only keys that every client may see.
        if (User is { Name: AccessUser.Default, IsOpen: true }) { _batch.ForEach(words => key ??= KeyOf(spec, words)); }
        string call = _specs.Count == 1 ? spec.Name : $"{spec.Name} and {_specs.Count - 1} more";
        return new SlowRequest("redis", call, key ?? [], took, _refusal ?? "ok", Address, UserName, _times);
    }

    // By OpenTelemetry's conventions for Redis (semantic conventions 1.45, "Redis").
    private TracedRequest Trace(long begun, TimeSpan took)
    {
        string name = _specs[0].Name.ToUpperInvariant().Replace('|', ' ');
        string operation = _specs.Count == 1 ? name : _specs.TrueForAll(spec => spec == _specs[0]) ? $"PIPELINE {name}" : "PIPELINE";
        ShardId shard = Keyspace.TryFind(out ShardId found, out _) ? found : default;
        KeyValuePair<string, object>[] many = _specs.Count > 1 ? [new("db.operation.batch.size", _specs.Count)] : [];
        return new(operation, Describe(took), begun, default, shard,
        [
            new("db.system.name", "redis"), new("db.operation.name", operation), new("db.namespace", Database.ToString(CultureInfo.InvariantCulture)), .. many,
            .. TraceNames.Common(LocalAddress, Address, Keyspace.Name),
        ])
        { Error = _refusal is null ? null : char.IsAsciiLetterUpper(_refusal[0]) ? _refusal.Split(' ')[0] : "timeout" };
    }

    private static byte[] KeyOf(CommandSpec spec, Arguments words)
    {
        var places = new List<int>();
        foreach (KeyPlaces keys in spec.Keys) { keys.Find(words, places); }
        return places.Count == 0 || places[0] >= words.Count ? [] : SlowRequests.Cut(words[places[0]]);
    }
}
