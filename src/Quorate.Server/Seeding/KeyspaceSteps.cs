using Google.Protobuf;
using Quorate.Client.Calls;
using Quorate.Core;
using Quorate.Doors;
using Quorate.Doors.Seeding;
using Quorate.FrontDoors.Etcd.Protos;
using Quorate.Settings;
using Quorate.StateMachines.Cluster;

namespace Quorate.Seeding;

/// <summary>Reads the keyspaces and the etcd keys of a seed file.</summary>
internal static class KeyspaceSteps
{
    /// <summary>The type of the step that creates a keyspace.</summary>
    public const string Type = "keyspace";

    private const int MaxKeyAndValueBytes = 1024 * 1024;

    /// <summary>Returns the step that creates a keyspace.</summary>
    public static SeedStep Declare(SeedNode entry, string name, string kind)
    {
        if (!KeyspaceRules.IsName(name))
        {
            throw entry.Error(
                $"the name of a keyspace has 1 to {KeyspaceRules.MaxNameLength} characters from a-z, 0-9, dot, dash "
                + "and underscore, and begins with a letter or digit");
        }

        (int shards, int replicas, long quota) = (entry["shards"]?.Number ?? 0, entry["replicas"]?.Number ?? 0, 0);
        if (entry["quota"] is { } size && !SizeText.TryParse(size.Text, out quota))
        {
            throw size.Error(SizeText.Problem("'quota'", size.Text));
        }

        if (shards > 1 && DoorTable.Kinds.Catalog.Find(kind)!.Slots is null)
        {
            throw entry["shards"]!.Error($"a keyspace of the kind {kind} has only one shard");
        }

        (bool? changes, LimitSettings? limits) = (entry["changes"]?.Flag, LimitsOf(entry["limits"]));
        if (changes == true && (shards > 1 || !DoorTable.Kinds.Catalog.Find(kind)!.HasChanges))
        {
            throw entry["changes"]!.Error("only etcd keyspaces and unsharded Redis keyspaces have a change topic");
        }

        var create = new KeyspaceCreateRequest
        {
            Name = name,
            Kind = kind,
            Groups = shards,
            Copies = replicas,
            QuotaBytes = quota,
            Limits = limits,
        };
        return new(entry, Type, name)
        {
            Keyspace = KeyspaceRules.DefaultName,
            Settings = $"{kind} {shards} {replicas} {quota}{changes}{entry["limits"]?.ToText()}",
            Inspect = InspectAsync,
            Create = CreateAsync,
            Update = UpdateAsync,
        };

        // An earlier attempt may have ended between the two requests.
        async Task CreateAsync(SeedLink link)
        {
            if (changes != true || !(await InspectAsync(link)).Exists)
            {
                await link.CallAsync(Rpcs.KeyspaceCreate, create);
            }

            if (changes == true) { await link.CallAsync(Rpcs.KeyspaceChanges, new() { Name = name, On = true }); }
        }

        async Task UpdateAsync(SeedLink link)
        {
            if (changes is { } on) { await link.CallAsync(Rpcs.KeyspaceChanges, new() { Name = name, On = on }); }
            if (limits is not null)
            {
                await link.CallAsync(Rpcs.KeyspaceSetLimits, new() { Name = name, Limits = limits });
            }

            if (replicas > 0) { await link.CallAsync(Rpcs.KeyspaceCopies, new() { Name = name, Copies = replicas }); }
            if (entry["quota"] is null) { return; }
            await link.CallAsync(Rpcs.KeyspaceUpdate, new() { Name = name, QuotaBytes = quota });
        }

        async Task<SeedState> InspectAsync(SeedLink link)
        {
            KeyspaceListResponse list = await link.CallAsync(Rpcs.KeyspaceList, new() { Name = name });
            KeyspaceInfo? found = list.Keyspaces.FirstOrDefault(one => one.Name == name);
            if (replicas > 1 && replicas != found?.Copies
                && (await link.CallAsync(Rpcs.MemberList, new())).Members.Count < replicas)
            {
                throw new SeedException($"{replicas} replicas need as many members");
            }

            if (found is null) { return SeedState.Missing; }
            bool dropsReplicas = found.Copies == 0 || found.Copies > replicas;
            bool hasSplit = found.Groups > shards; // A keyspace grows, and its shards are never merged.
            string copies = found.Copies == 0 ? "all" : $"{found.Copies}";
            return CompareLimits(found.Limits, limits).Compare("kind", found.Kind, kind, isFixed: true)
                .Compare("changes", $"{found.Changes}", changes?.ToString(), mayDelete: changes == false)
                .Compare("shards", $"{Math.Max(1, found.Groups)}", shards == 0 || hasSplit ? null : $"{shards}", true)
                .Compare("replicas", copies, entry["replicas"]?.Text, mayDelete: dropsReplicas)
                .Compare("quota", $"{found.QuotaBytes}", entry["quota"] is null ? null : $"{quota}");
        }
    }

    /// <summary>Reads the section <c>etcd</c>.</summary>
    public static void ReadKeys(SeedNode section, KeyspaceSeed seed) =>
        seed.AddData(seed.Keyspace, [.. section.Map("keys").Select(static one => Key(one.Name, one.Value))]);

    private static LimitSettings? LimitsOf(SeedNode? entry)
    {
        if (entry is null) { return null; }
        var limits = new LimitSettings();
        if (entry["connections"] is { } connections) { limits.Connections = connections.Number; }
        if (entry["requestsPerSecond"] is { } requests) { limits.RequestsPerSecond = requests.Number; }
        if (entry["weight"] is { } weight) { limits.Weight = weight.Number; }
        if (entry["bytesPerSecond"] is not { } size) { return limits; }
        limits.BytesPerSecond = SizeText.TryParse(size.Text, out long bytes)
            ? bytes
            : throw size.Error(SizeText.Problem("'bytesPerSecond'", size.Text));
        return limits;
    }

    private static SeedState CompareLimits(LimitSettings? found, LimitSettings? wanted)
    {
        if (wanted is null) { return SeedState.Same; }
        found ??= new() { Weight = KeyspaceLimits.None.Weight };
        LimitSettings merged = found.Clone();
        merged.MergeFrom(wanted);
        return SeedState.Same.Compare("connections", $"{found.Connections}", $"{merged.Connections}")
            .Compare("requestsPerSecond", $"{found.RequestsPerSecond}", $"{merged.RequestsPerSecond}")
            .Compare("bytesPerSecond", $"{found.BytesPerSecond}", $"{merged.BytesPerSecond}")
            .Compare("weight", $"{found.Weight}", $"{merged.Weight}");
    }

    private static SeedStep Key(string name, SeedNode node)
    {
        (ByteString key, ByteString value) = (ByteString.CopyFromUtf8(name), ByteString.CopyFromUtf8(node.Text));
        if (key.IsEmpty || key.Length + value.Length > MaxKeyAndValueBytes)
        {
            throw node.Error("a key cannot be empty, and has at most 1 MiB together with its value");
        }

        return new(node, "key", name)
        {
            Inspect = async link => (await link.CallAsync(Rpcs.Range, new() { Key = key })).Kvs is [var found]
                ? SeedState.OfValue(found.Value == value)
                : SeedState.Missing,
            Create = link => link.CallAsync(Rpcs.Txn, new()
            {
                Compare = { new Compare { Key = key, Target = Compare.Types.CompareTarget.Version, Version = 0 } },
                Success = { new RequestOp { RequestPut = new() { Key = key, Value = value } } },
            }),
        };
    }
}
