using System.Diagnostics.CodeAnalysis;

namespace Quorate.Client;

/// <summary>
/// The result of an operation, which is available once its transaction has committed. Inside the callback, each use of
/// it as a value throws <see cref="InvalidOperationException"/>.
/// </summary>
/// <typeparam name="T">The type of the result.</typeparam>
public sealed class PendingResult<T>
{
    private readonly QuorateTransaction _transaction;

    // A reply of an unexpected type must not make a committed transaction throw, so it is converted on demand.
    private Func<T>? _value;

    internal PendingResult(QuorateTransaction transaction) => _transaction = transaction;

    /// <summary>True after the commit, unless the server omitted the results because they were too large.</summary>
    /// <exception cref="InvalidOperationException">The callback is still running.</exception>
    public bool HasValue => _transaction.Run.HasEnded ? _value is not null : throw TooEarly();

    /// <summary>The result.</summary>
    /// <exception cref="InvalidOperationException"><see cref="HasValue"/> is not true.</exception>
    public T Value => HasValue
        ? _value!()
        : throw new InvalidOperationException("The transaction has not committed, or the server omitted its results.");

    /// <summary>Returns the text of <see cref="Value"/>. It throws before the commit, as that property does.</summary>
    public override string ToString() => $"{Value}";

    /// <summary>Compares references. Inside the callback, a comparison with a value throws.</summary>
    [SuppressMessage("Design", "CA1065", Justification = "False would pass for the result of the operation.")]
    public override bool Equals(object? obj) =>
        _transaction.Run.HasEnded || obj is null or PendingResult<T> ? ReferenceEquals(this, obj) : throw TooEarly();

    /// <inheritdoc/>
    public override int GetHashCode() => base.GetHashCode();

    internal void Set(Func<T> value) => _value = value;

    private InvalidOperationException TooEarly() => _transaction.Runner.Misused(
        "A write has no result inside its callback, because it runs only at the commit. Decide with a read, such as "
        + "SetContainsAsync before SetAdd, or use the result after the commit.");
}

/// <summary>
/// A result that may turn out to be nil, such as that of a pop. It converts to a <see cref="PendingResult{T}"/>, but
/// cannot be compared with null, which would look like a test of the result.
/// </summary>
/// <typeparam name="T">The type of the result.</typeparam>
[SuppressMessage("Performance", "CA1815", Justification = "A comparison with null must not compile.")]
[SuppressMessage("Usage", "CA2231", Justification = "A comparison with null must not compile.")]
[SuppressMessage("Usage", "CA2225", Justification = "It has the members of its target.")]
public readonly struct PendingReply<T>
{
    private readonly PendingResult<T> _result;

    internal PendingReply(PendingResult<T> result) => _result = result;

    /// <inheritdoc cref="PendingResult{T}.HasValue"/>
    public bool HasValue => _result.HasValue;

    /// <inheritdoc cref="PendingResult{T}.Value"/>
    public T Value => _result.Value;

    /// <summary>Returns the same result as a <see cref="PendingResult{T}"/>.</summary>
    public static implicit operator PendingResult<T>(PendingReply<T> reply) => reply._result;

    /// <inheritdoc cref="PendingResult{T}.ToString"/>
    public override string ToString() => _result.ToString();

    /// <inheritdoc cref="PendingResult{T}.Equals"/>
    public override bool Equals(object? obj) =>
        obj is PendingReply<T> other ? _result == other._result : _result.Equals(obj ?? DBNull.Value);

    /// <inheritdoc/>
    public override int GetHashCode() => _result.GetHashCode();
}
