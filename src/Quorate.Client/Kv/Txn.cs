using System.Collections.Immutable;
using Proto = Quorate.FrontDoors.Etcd.Protos;

namespace Quorate.Client;

/// <summary>
/// An atomic transaction. If all comparisons succeed, the <c>Then</c> operations run; otherwise the <c>Else</c>
/// operations run. All changes take effect at one revision. A transaction is immutable: each method returns a new one.
/// As in etcd, the default limit is 128 comparisons and 128 operations per list.
/// </summary>
/// <example><c>Txn.If(Compare.Missing("a")).Then(Op.Put("a", "1")).Else(Op.Get("a"))</c></example>
public sealed class Txn
{
    private readonly ImmutableArray<Compare> _compares;
    private readonly ImmutableArray<Op> _then;
    private readonly ImmutableArray<Op> _else;

    private Txn(ImmutableArray<Compare> compares, ImmutableArray<Op> then, ImmutableArray<Op> otherwise) =>
        (_compares, _then, _else) = (compares, then, otherwise);

    internal bool IsReadOnly => _then.Concat(_else).All(static op => op.IsRead);

    /// <summary>Creates a transaction with comparisons.</summary>
    public static Txn If(params ReadOnlySpan<Compare> compares) => new([.. compares], [], []);

    /// <summary>Creates a transaction without comparisons.</summary>
    public static Txn Do(params ReadOnlySpan<Op> operations) => new([], [.. operations], []);

    /// <summary>Adds comparisons.</summary>
    public Txn And(params ReadOnlySpan<Compare> compares) => new([.. _compares, .. compares], _then, _else);

    /// <summary>Adds operations that run if all comparisons succeed.</summary>
    public Txn Then(params ReadOnlySpan<Op> operations) => new(_compares, [.. _then, .. operations], _else);

    /// <summary>Adds operations that run if a comparison fails.</summary>
    public Txn Else(params ReadOnlySpan<Op> operations) => new(_compares, _then, [.. _else, .. operations]);

    internal Proto.TxnRequest ToMessage() => new()
    {
        Compare = { _compares.Select(static compare => compare.Message) },
        Success = { _then.Select(static op => op.Message) },
        Failure = { _else.Select(static op => op.Message) },
    };
}
