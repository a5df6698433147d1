namespace Quorate.Checking.Checkers.Etcd;

/// <summary>A client's request. The fields and their defaults are etcd's.</summary>
internal abstract record EtcdRequest
{
    /// <summary>True for a put, a delete, or a transaction that has a put or a delete in either branch.</summary>
    public virtual bool MayWrite => false;

    /// <summary>Sets a key.</summary>
    public sealed record Put(string Key, string Value, long Lease, bool PrevKv) : EtcdRequest
    {
        public override bool MayWrite => true;

        public override string ToString() => $"put {Key} = {Value}";
    }

    /// <summary>Deletes keys. A delete creates a revision only if at least one of the keys existed.</summary>
    public sealed record Delete(KeySpan Span, bool PrevKv) : EtcdRequest
    {
        public override bool MayWrite => true;

        public override string ToString() => $"delete {Span}";
    }

    /// <summary>Reads keys, at a past revision if <paramref name="Revision"/> is above 0.</summary>
    public sealed record Range(KeySpan Span, long Limit, long Revision, bool Serializable, bool CountOnly, bool KeysOnly) : EtcdRequest
    {
        public override string ToString() => $"range {Span}" + (Limit > 0 ? $" limit {Limit}" : "")
            + (Revision > 0 ? $" at revision {Revision}" : "") + (Serializable ? " serializable" : "");
    }

    /// <summary>Runs one of two branches atomically.</summary>
    public sealed record Txn(Compare[] Compares, EtcdRequest[] Success, EtcdRequest[] Failure) : EtcdRequest
    {
        public override bool MayWrite => Success.Any(o => o.MayWrite) || Failure.Any(o => o.MayWrite);

        /// <summary>
        /// True if a member may serve the transaction from local state, because all of the transaction's operations are
        /// serializable ranges.
        /// </summary>
        public bool IsSerializable => Success.Concat(Failure).All(o => o is Range { Serializable: true });

        public override string ToString() =>
            $"txn if ({string.Join(", ", Compares)}) then ({string.Join("; ", Success.AsEnumerable())}) else ({string.Join("; ", Failure.AsEnumerable())})";
    }

    /// <summary>Discards the history below a revision.</summary>
    public sealed record Compact(long Revision) : EtcdRequest
    {
        public override string ToString() => $"compact {Revision}";
    }

    /// <summary>
    /// Opens a watch. If <paramref name="StartRevision"/> is 0, the watch starts after the revision in the response.
    /// </summary>
    public sealed record Watch(KeySpan Span, long StartRevision, bool NoPut, bool NoDelete, bool PrevKv) : EtcdRequest
    {
        public override string ToString() =>
            $"watch {Span}" + (StartRevision > 0 ? $" from revision {StartRevision}" : "");
    }

    /// <summary>Waits for the next response of the process's watch.</summary>
    public sealed record WatchNext : EtcdRequest
    {
        public override string ToString() => "watch-next";
    }

    /// <summary>A condition of a transaction, which every key in the span must satisfy.</summary>
    /// <param name="Span">The keys.</param>
    /// <param name="Target">The field to compare: version, create, mod, value or lease.</param>
    /// <param name="Result">The operator: "=", "!=", "&gt;" or "&lt;".</param>
    /// <param name="Number">The operand for every target except "value".</param>
    /// <param name="Value">The operand for the target "value".</param>
    public sealed record Compare(KeySpan Span, string Target, string Result, long Number, string Value)
    {
        /// <summary>Applies the operator to the result of comparing a key's field with the operand.</summary>
        public bool IsSatisfiedBy(int comparison) => Result switch { "=" => comparison == 0, "!=" => comparison != 0, ">" => comparison > 0, _ => comparison < 0 };

        public override string ToString() => $"{Target} of {Span} {Result} {(Target == "value" ? Value : Number)}";
    }
}
