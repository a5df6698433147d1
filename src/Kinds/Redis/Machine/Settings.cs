using System.Collections.Frozen;
using System.Globalization;
using System.Text;
using Quorate.Core;
using Quorate.StateMachines.Common;

namespace Quorate.Redis.Machine;

/// <summary>
/// What CONFIG GET and CONFIG SET speak of. All members have the same: a change is a command of the log. Some settings mean something here; the others are what tools and
/// libraries ask for, and are kept as they are set. Rows: <c>03 'c' | name</c>; value.
/// </summary>
public static class Settings
{
    /// <summary>Which events of keys are published.</summary>
    public const string KeyspaceEvents = "notify-keyspace-events";

    /// <summary>Microseconds from which on a command is in the slow log.</summary>
    public const string SlowerThan = "slowlog-log-slower-than";

    /// <summary>Commands that the slow log holds.</summary>
    public const string SlowLogLength = "slowlog-max-len";

    /// <summary>Bytes that a cache may hold; 0: it is none.</summary>
    public const string MaxMemory = "maxmemory";

    /// <summary>Which keys of a cache have to make room.</summary>
    public const string MaxMemoryPolicy = "maxmemory-policy";

    /// <summary>Bytes of memory that one command, script or transaction may hold on each member.</summary>
    public const string CommandMemoryLimit = "command-memory-limit";

    /// <summary>Keys that are remembered for clients with caches.</summary>
    public const string TrackedKeys = "tracking-table-max-keys";

    /// <summary>Milliseconds from which on LATENCY notes an event; 0: never.</summary>
    public const string LatencyThreshold = "latency-monitor-threshold";

    /// <summary>The default user's password.</summary>
    public const string Password = "requirepass";

    /// <summary>Whether new users begin with all channels.</summary>
    public const string ChannelsByDefault = "acl-pubsub-default";

    /// <summary>Refusals that ACL LOG holds.</summary>
    public const string AccessLogLength = "acllog-max-len";

    /// <summary>Clients that each member serves at once.</summary>
    public const string MaxClients = "maxclients";

    /// <summary>The default of <see cref="MaxClients"/>.</summary>
    public const int DefaultMaxClients = 10_000;

    /// <summary>Seconds after which an idle client is disconnected; 0: never.</summary>
    public const string IdleTimeout = "timeout";

    private const byte Kind = (byte)'c';
    private const int MostCounted = 100_000; // Rows, when a keyspace becomes a cache: members must not stand still for it.

    // Letters of events, in the order in which they are told.
    private const string EventLetters = "g$lshzxetdnm";

    private static readonly (EventKind Kind, char Letter)[] Events =
    [
        (EventKind.Generic, 'g'), (EventKind.String, '$'), (EventKind.List, 'l'), (EventKind.Set, 's'), (EventKind.Hash, 'h'), (EventKind.SortedSet, 'z'),
        (EventKind.Expired, 'x'), (EventKind.Evicted, 'e'), (EventKind.Stream, 't'), (EventKind.New, 'n'), (EventKind.Miss, 'm'),
        (EventKind.Module, 'd'),
    ];

    // These have no meaning either, and are unknown below FeatureLevel.ScriptCommands.
    private static readonly Setting[] Tuning =
    [
        new("stop-writes-on-bgsave-error", "yes", Shape.YesNo), new("rdbcompression", "yes", Shape.YesNo),
        new("rdbchecksum", "yes", Shape.YesNo), new("rdb-save-incremental-fsync", "yes", Shape.YesNo),
        new("aof-rewrite-incremental-fsync", "yes", Shape.YesNo), new("aof-use-rdb-preamble", "yes", Shape.YesNo),
        new("aof-load-truncated", "yes", Shape.YesNo), new("no-appendfsync-on-rewrite", "no", Shape.YesNo),
        new("auto-aof-rewrite-percentage", "100", Shape.Number),
        new("auto-aof-rewrite-min-size", "67108864", Shape.Bytes), new("activedefrag", "no", Shape.YesNo),
        new("active-defrag-cycle-min", "1", Shape.Number), new("active-defrag-cycle-max", "25", Shape.Number),
        new("active-defrag-ignore-bytes", "104857600", Shape.Bytes),
        new("active-defrag-max-scan-fields", "1000", Shape.Number),
        new("active-defrag-threshold-lower", "10", Shape.Number),
        new("active-defrag-threshold-upper", "100", Shape.Number), new("jemalloc-bg-thread", "yes", Shape.YesNo),
        new("active-expire-effort", "1", Shape.Number), new("lfu-log-factor", "10", Shape.Number),
        new("lfu-decay-time", "1", Shape.Number), new("maxmemory-eviction-tenacity", "10", Shape.Number),
        new("repl-timeout", "60", Shape.Number), new("repl-backlog-ttl", "3600", Shape.Number),
        new("repl-diskless-sync", "yes", Shape.YesNo), new("repl-diskless-sync-delay", "5", Shape.Number),
        new("repl-disable-tcp-nodelay", "no", Shape.YesNo), new("repl-ping-replica-period", "10", Shape.Number),
        new("replica-lazy-flush", "no", Shape.YesNo), new("replica-priority", "100", Shape.Number),
        new("slave-priority", "100", Shape.Number), new("slave-serve-stale-data", "yes", Shape.YesNo),
        new("min-slaves-to-write", "0", Shape.Number), new("min-slaves-max-lag", "10", Shape.Number),
        new("cluster-node-timeout", "15000", Shape.Number), new("cluster-require-full-coverage", "yes", Shape.YesNo),
    ];

    private static readonly FrozenDictionary<string, Setting> Known = new Setting[]
    {
        new(KeyspaceEvents, "", Shape.Events), new(SlowerThan, "10000", Shape.Number), new(SlowLogLength, "128", Shape.Number), new(LatencyThreshold, "0", Shape.Number),
        new("busy-reply-threshold", "5000", Shape.Number), new("lua-time-limit", "5000", Shape.Number), new("timeout", "0", Shape.Number), new("tcp-keepalive", "300", Shape.Number),
        new("maxclients", "10000", Shape.Number), new("proto-max-bulk-len", "16777216", Shape.Bytes), new("client-query-buffer-limit", "1073741824", Shape.Bytes),
        new("client-output-buffer-limit", "normal 0 0 0 slave 268435456 67108864 60 pubsub 33554432 8388608 60", Shape.Text), new(TrackedKeys, "1000000", Shape.Number),
        new("list-max-listpack-size", "-2", Shape.Number), new("list-max-ziplist-size", "-2", Shape.Number), new("list-compress-depth", "0", Shape.Number),
        new("hash-max-listpack-entries", "128", Shape.Number), new("hash-max-ziplist-entries", "128", Shape.Number), new("hash-max-listpack-value", "64", Shape.Bytes), new("hash-max-ziplist-value", "64", Shape.Bytes),
        new("zset-max-listpack-entries", "128", Shape.Number), new("zset-max-ziplist-entries", "128", Shape.Number), new("zset-max-listpack-value", "64", Shape.Bytes), new("zset-max-ziplist-value", "64", Shape.Bytes),
        new("set-max-intset-entries", "512", Shape.Number), new("set-max-listpack-entries", "128", Shape.Number), new("set-max-listpack-value", "64", Shape.Bytes),
        new("stream-node-max-bytes", "4096", Shape.Bytes), new("stream-node-max-entries", "100", Shape.Number), new("hll-sparse-max-bytes", "3000", Shape.Bytes),
        new("activerehashing", "yes", Shape.YesNo), new("lazyfree-lazy-user-del", "yes", Shape.YesNo), new("lazyfree-lazy-user-flush", "yes", Shape.YesNo), new("lazyfree-lazy-expire", "yes", Shape.YesNo),
        new("lazyfree-lazy-server-del", "yes", Shape.YesNo), new("lazyfree-lazy-eviction", "yes", Shape.YesNo), new("loglevel", "notice", Shape.Text), new("hz", "10", Shape.Number), new("dynamic-hz", "yes", Shape.YesNo),
        new("latency-tracking", "yes", Shape.YesNo), new("latency-tracking-info-percentiles", "50 99 99.9", Shape.Text), new(AccessLogLength, "128", Shape.Number), new(ChannelsByDefault, "resetchannels", Shape.Channels), new(Password, "", Shape.Text),
        new("replica-read-only", "no", Shape.YesNo), new("slave-read-only", "no", Shape.YesNo), new("min-replicas-to-write", "0", Shape.Number), new("min-replicas-max-lag", "10", Shape.Number), new("replica-serve-stale-data", "yes", Shape.YesNo),
        new("repl-backlog-size", "1048576", Shape.Bytes), new("maxmemory-clients", "0", Shape.Bytes), new("replicaof", "", Shape.Fixed), new("slaveof", "", Shape.Fixed), new("port", "6379", Shape.Fixed), new("daemonize", "no", Shape.Fixed),
        new("save", "", Shape.Text), new("appendonly", "yes", Shape.YesNo), new("appendfsync", "always", Shape.Fsync),
        new("dir", "", Shape.Fixed, FeatureLevel.FixedSettings),
        new("bind", "", Shape.Fixed, FeatureLevel.FixedSettings),
        new("databases", "16", Shape.Fixed), new("cluster-enabled", "no", Shape.Fixed),
        new(MaxMemory, "0", Shape.Bytes), new(MaxMemoryPolicy, "noeviction", Shape.Policy), new("maxmemory-samples", "5", Shape.Number), new("enable-debug-command", "no", Shape.Fixed),
        new(CommandMemoryLimit, CommandMemory.DefaultLimit.ToString(CultureInfo.InvariantCulture), Shape.Bytes),
    }.Concat(Tuning.Select(static setting => setting with { Level = FeatureLevel.ScriptCommands }))
        .ToFrozenDictionary(static setting => setting.Name, StringComparer.OrdinalIgnoreCase);

    private static readonly (byte[] Name, Setting Setting)[] ByName =
    [
        .. Known.Values.OrderBy(static setting => setting.Name, StringComparer.Ordinal)
            .Select(static setting => (Encoding.ASCII.GetBytes(setting.Name), setting)),
    ];

    private enum Shape
    {
        Text,
        Number,
        Bytes,
        YesNo,
        Events,
        Policy,
        Channels,
        Fsync,
        Fixed,
    }

    /// <summary>The value of a setting, as it was set or by default.</summary>
    public static string Read(IStoreReader store, string name, int level = FeatureLevel.Newest) => name switch
    {
        MaxMemory => (MemoryLimit.Read(store)?.Bytes ?? 0).ToString(CultureInfo.InvariantCulture),
        MaxMemoryPolicy => MemoryLimit.NameOf(MemoryLimit.Read(store)?.Policy ?? EvictionPolicy.NoEviction),
        _ => store.TryGet(Row(name, level), out ReadOnlySpan<byte> value)
            ? Encoding.Latin1.GetString(value)
            : Known[name].Default,
    };

    /// <summary>Reads <see cref="CommandMemoryLimit"/>, in bytes.</summary>
    public static long ReadCommandMemoryLimit(IStoreReader store) =>
        long.Parse(Read(store, CommandMemoryLimit), CultureInfo.InvariantCulture);

    /// <summary>Which events are published, and under which of the two names for each.</summary>
    public static EventChoice ReadEvents(IStoreReader store)
    {
        string letters = Read(store, KeyspaceEvents);
        EventKind kinds = EventKind.None;
        foreach ((EventKind kind, char letter) in Events)
        {
            if (letters.Contains(letter, StringComparison.Ordinal) || (letters.Contains('A', StringComparison.Ordinal) && kind is not (EventKind.New or EventKind.Miss))) { kinds |= kind; }
        }

        return new(
            kinds, letters.Contains('K', StringComparison.Ordinal), letters.Contains('E', StringComparison.Ordinal));
    }

    internal static void Get(Call call)
    {
        int begin = call.Reply.BeginArray();
        int count = 0;
        Span<bool> isAsked = stackalloc bool[ByName.Length];
        isAsked.Clear();
        for (int i = 2; i < call.Count; i++)
        {
            byte[] pattern = Encoding.Latin1.GetBytes(Encoding.Latin1.GetString(call[i]).ToLowerInvariant());
            for (int j = 0; j < ByName.Length; j++)
            {
                isAsked[j] = isAsked[j] || Glob.Matches(pattern, ByName[j].Name);
            }
        }

        for (int i = 0; i < ByName.Length; i++)
        {
            (byte[] name, Setting setting) = ByName[i];
            if (!isAsked[i] || !Exists(call, setting)) { continue; }
            call.Reply.Bulk(name);
            call.Reply.Bulk(Encoding.Latin1.GetBytes(setting.Name == Password
                ? AccessCommands.ReadPassword(call.Data)
                : Read(call.Data.Store, setting.Name, call.Data.Level)));
            count++;
        }

        call.Reply.EndMap(begin, count);
    }

    internal static void Set(Call call)
    {
        if (call.Count % 2 != 0)
        {
            call.Refuse(Errors.Arity("config|set"));
            return;
        }

        var changes = new SortedDictionary<string, string>(StringComparer.Ordinal);
        for (int i = 2; i < call.Count; i += 2)
        {
            string asked = Encoding.Latin1.GetString(call[i]);
            if (!Known.TryGetValue(asked, out Setting? setting) || !Exists(call, setting))
            {
                call.Refuse($"ERR Unknown option or number of arguments for CONFIG SET - '{asked}'");
                return;
            }

            if (call.Data.Level < FeatureLevel.ScriptCommands && setting.Name is "appendonly" or "appendfsync")
            {
                setting = setting with { Shape = Shape.Fixed };
            }

            string given = Encoding.Latin1.GetString(call[i + 1]);
            if (call.Data.Level >= FeatureLevel.ScriptCommands && setting.Shape is Shape.YesNo or Shape.Fsync)
            {
                given = given.ToLowerInvariant();
            }

            (string? value, string? objection) = Judge(setting, given, Read(call.Data.Store, setting.Name));
            if (call.Data.Level >= FeatureLevel.ClusterWideRedisClients)
            {
                objection ??= RangeError(setting, value!, call.Data.Level);
            }

            if (objection is null && !changes.TryAdd(setting.Name, value!)) { objection = "duplicate parameter"; }
            if (objection is not null)
            {
                call.Refuse($"ERR CONFIG SET failed (possibly related to argument '{asked}') - {objection}");
                return;
            }
        }

        if ((changes.Remove(MaxMemory, out string? most) | changes.Remove(MaxMemoryPolicy, out string? policy)) && !TryLimit(call, most, policy)) { return; }
        if (changes.Remove(CommandMemoryLimit, out string? bytes))
        {
            call.Data.Writer.Put(Row(CommandMemoryLimit), Encoding.Latin1.GetBytes(bytes));
            call.Data.Memory.ForgetLimit();
        }

        if (call.Data.Head.Slots.First > 0) { changes.Clear(); } // Of several groups the first has the settings, and the users.
        foreach ((string name, string value) in changes)
        {
            if (name == Password) { AccessCommands.SetPassword(call.Data, value); }
            else { call.Data.Writer.Put(Row(name, call.Data.Level), Encoding.Latin1.GetBytes(value)); }
        }

        call.Data.Listener?.Configured();
        call.Reply.Ok();
    }

    /// <summary>The rows of the settings that a new shard must have too.</summary>
    internal static (byte[] Key, byte[] Value)[] RowsOfEveryShard(IStoreReader store) =>
        store.TryGet(Row(CommandMemoryLimit), out ReadOnlySpan<byte> value)
            ? [(Row(CommandMemoryLimit), value.ToArray())]
            : [];

    private static bool Exists(Call call, Setting setting) =>
        setting.Level <= call.Data.Level && (setting.Name != CommandMemoryLimit || call.Data.Memory.IsBounded);

    // A keyspace becomes a cache, or its limit another one.
    private static bool TryLimit(Call call, string? most, string? policy)
    {
        if (call.Data.Head.IsConverting)
        {
            return (most is null or "0" && (policy is null || MemoryLimit.Find(policy) == EvictionPolicy.NoEviction))
                || call.RefuseAtLimit(MemoryLimit.GrowingError);
        }

        MemoryLimit? limit = call.Data.Limit;
        if (limit is null)
        {
            limit = new MemoryLimit { Slots = call.Data.Head.Slots };
            if (!limit.TryCount(call.Data.Writer, MostCounted))
            {
                return call.RefuseAtLimit("ERR CONFIG SET failed (possibly related to argument 'maxmemory') - this keyspace holds too much to become a cache: create one with quorate keyspace create NAME --kind redis --maxmemory BYTES");
            }

            call.Data.Limit = limit;
        }

        limit.Bytes = most is null ? limit.Bytes : long.Parse(most, CultureInfo.InvariantCulture);
        limit.Policy = policy is null ? limit.Policy : MemoryLimit.Find(policy)!.Value;
        limit.Write(call.Data.Writer); // Who asks behind this command is to see it.
        return true;
    }

    private static (string? Value, string? Objection) Judge(Setting setting, string value, string now) => setting.Shape switch
    {
        Shape.Number => long.TryParse(value, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out _) ? (value, null) : (null, "argument couldn't be parsed into an integer"),
        Shape.Bytes => ByteSize.TryParse(value, out long bytes) ? (bytes.ToString(CultureInfo.InvariantCulture), null) : (null, "argument must be a memory value"),
        Shape.YesNo => value is "yes" or "no" ? (value, null) : (null, "argument must be 'yes' or 'no'"),
        Shape.Events => Normalized(value) is { } events ? (events, null) : (null, "Invalid event class character. Use 'Ag$lshzxeKEtmdn'."),
        Shape.Policy => MemoryLimit.Find(value) is null ? (null, "argument must be one of the following: volatile-lru, volatile-lfu, volatile-random, volatile-ttl, allkeys-lru, allkeys-lfu, allkeys-random, noeviction") : (value, null),
        Shape.Channels => value is "allchannels" or "resetchannels" ? (value, null) : (null, "argument(s) must be one of the following: allchannels, resetchannels"),
        Shape.Fsync when value is not ("everysec" or "always" or "no") =>
            (null, "argument(s) must be one of the following: everysec, always, no"),
        Shape.Fixed when !string.Equals(value, now, StringComparison.OrdinalIgnoreCase) => (null, "can't set immutable config"),
        _ => (value, null),
    };

    // A negative length or threshold would be accepted and then treated as another value.
    private static string? RangeError(Setting setting, string value, int level)
    {
        long? minimum = setting.Name switch
        {
            SlowerThan => -1,
            SlowLogLength or LatencyThreshold or TrackedKeys or AccessLogLength => 0,
            CommandMemoryLimit => CommandMemory.MinLimit,
            MaxClients when level >= FeatureLevel.RedisClientLimits => 1,
            IdleTimeout when level >= FeatureLevel.RedisClientLimits => 0,
            _ => null,
        };
        if (minimum is null) { return null; }
        long maximum = setting.Name switch
        {
            CommandMemoryLimit => CommandMemory.MaxLimit,
            MaxClients when level < FeatureLevel.ManyClients => DefaultMaxClients,
            MaxClients or IdleTimeout => int.MaxValue,
            _ => long.MaxValue,
        };
        long number = long.Parse(value, CultureInfo.InvariantCulture);
        return number < minimum || number > maximum
            ? FormattableString.Invariant($"argument must be between {minimum} and {maximum} inclusive")
            : null;
    }

    // KEA becomes AKE: classes, then K and E, then what A does not cover.
    private static string? Normalized(string letters)
    {
        if (letters.Any(static letter => letter is not ('A' or 'K' or 'E') && !EventLetters.Contains(letter, StringComparison.Ordinal))) { return null; }
        string classes = "g$lshzxetd";
        bool isAll = letters.Contains('A', StringComparison.Ordinal) || classes.All(letter => letters.Contains(letter, StringComparison.Ordinal));
        return (isAll ? "A" : string.Concat(classes.Where(letter => letters.Contains(letter, StringComparison.Ordinal))))
            + string.Concat("KEmn".Where(letter => letters.Contains(letter, StringComparison.Ordinal)));
    }

    internal static byte[] Row(string name) => [0x03, Kind, .. Encoding.ASCII.GetBytes(name)];

    // Earlier levels stored any value for the client limits, without effect. An upgrade must not enforce those values.
    private static byte[] Row(string name, int level) =>
        Row(level >= FeatureLevel.RedisClientLimits && name is MaxClients or IdleTimeout ? name + "/enforced" : name);

    private sealed record Setting(string Name, string Default, Shape Shape, int Level = FeatureLevel.First);
}
