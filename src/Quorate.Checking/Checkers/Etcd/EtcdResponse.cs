namespace Quorate.Checking.Checkers.Etcd;

/// <summary>The store's response to a client.</summary>
/// <param name="Revision">
/// The revision in the response header. It is the revision that the operation created, or the store's current revision
/// if the operation changed nothing. It may be 0 in a response that is nested in a transaction, and in a watch
/// response.
/// </param>
internal abstract record EtcdResponse(long Revision)
{
    /// <summary>True if the response reports a change.</summary>
    public virtual bool HasChanges => false;

    /// <summary>The response to a put.</summary>
    public sealed record Put(long Revision, EtcdKv? Prev) : EtcdResponse(Revision)
    {
        public override bool HasChanges => true;

        public override string ToString() => $"revision {Revision}";
    }

    /// <summary>
    /// The response to a delete. <paramref name="PrevKvs"/> is null if the history records no previous versions.
    /// </summary>
    public sealed record Delete(long Revision, long Deleted, EtcdKv[]? PrevKvs) : EtcdResponse(Revision)
    {
        public override bool HasChanges => Deleted > 0;

        public override string ToString() => $"deleted {Deleted}, revision {Revision}";
    }

    /// <summary>
    /// The response to a range. <paramref name="Count"/> is -1 and <paramref name="More"/> is null if they were not
    /// recorded.
    /// </summary>
    public sealed record Range(long Revision, EtcdKv[] Kvs, long Count, bool? More) : EtcdResponse(Revision)
    {
        public override string ToString() => $"[{EtcdKv.FormatList(Kvs)}] at revision {Revision}";
    }

    /// <summary>
    /// The response to a transaction, with one nested response for each operation of the executed branch.
    /// </summary>
    public sealed record Txn(long Revision, bool Succeeded, EtcdResponse[] Responses) : EtcdResponse(Revision)
    {
        public override bool HasChanges => Responses.Any(p => p.HasChanges);

        public override string ToString() => $"{(Succeeded ? "then" : "else")}, revision {Revision}";
    }

    /// <summary>The response to a compaction.</summary>
    public sealed record Compact(long Revision) : EtcdResponse(Revision)
    {
        public override string ToString() => $"revision {Revision}";
    }

    /// <summary>Confirms that a watch was created. The revision is 0 if it was not recorded.</summary>
    public sealed record Watch(long Revision) : EtcdResponse(Revision)
    {
        public override string ToString() => $"revision {Revision}";
    }

    /// <summary>
    /// A watch response: either events, or a progress notification that all events up to the revision were delivered.
    /// </summary>
    public sealed record WatchNext(long Revision, EtcdEvent[] Events, bool IsProgress) : EtcdResponse(Revision)
    {
        public override string ToString() => IsProgress ? $"progress {Revision}" : string.Join(", ", Events.Take(5).Select(e => e.ToString()));
    }
}

/// <summary>A version of a key as a client saw it.</summary>
/// <param name="Key">The key.</param>
/// <param name="Value">
/// The value, or null if it is unknown, as in the response to a keys-only request or in a delete event.
/// </param>
/// <param name="Create">The revision of the put that created the key.</param>
/// <param name="Mod">The revision of the last put. In a delete event, the revision of the deletion.</param>
/// <param name="Version">The number of puts since the key was created.</param>
/// <param name="Lease">The lease, 0 for none, or -1 if it was not recorded.</param>
internal sealed record EtcdKv(string Key, string? Value, long Create, long Mod, long Version, long Lease)
{
    public override string ToString() => $"{Key} = {Value ?? "?"} (create {Create}, mod {Mod}, version {Version})";

    /// <summary>Formats the first five items of a list.</summary>
    public static string FormatList(EtcdKv[] kvs) =>
        string.Join(", ", kvs.Take(5).Select(k => $"{k.Key} = {k.Value ?? "?"} (mod {k.Mod})")) + (kvs.Length > 5 ? $", ... ({kvs.Length})" : "");
}

/// <summary>A watch event. For a deletion, only the key and <see cref="EtcdKv.Mod"/> are meaningful.</summary>
internal sealed record EtcdEvent(bool IsPut, EtcdKv Kv, EtcdKv? Prev)
{
    public override string ToString() => IsPut ? $"put {Kv}" : $"delete {Kv.Key} (revision {Kv.Mod})";
}
