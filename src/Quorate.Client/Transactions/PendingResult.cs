using System.Diagnostics.CodeAnalysis;
using Quorate.Client.Calls;

namespace Quorate.Client;

/// <summary>
/// The result of an operation, which is available once its transaction has committed. Inside the callback, each use of
/// it as a value throws <see cref="InvalidOperationException"/>.
/// </summary>
/// <typeparam name="T">The type of the result.</typeparam>
public sealed class PendingResult<T>
{
    private readonly CallbackRun _run;

    // A reply of an unexpected type must not make a committed transaction throw, so it is converted on demand.
    private Func<T>? _value;

    internal PendingResult(CallbackRun run) => _run = run;

    /// <summary>True after the commit, unless the server omitted the results because they were too large.</summary>
    /// <exception cref="InvalidOperationException">The callback is still running.</exception>
    public bool HasValue => _run.HasEnded ? _value is not null : throw TooEarly();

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
        _run.HasEnded || obj is null or PendingResult<T> ? ReferenceEquals(this, obj) : throw TooEarly();

    /// <inheritdoc/>
    public override int GetHashCode() => base.GetHashCode();

    internal void Set(Func<T> value) => _value = value;

    private static InvalidOperationException TooEarly() => new(
        "A write has no result inside its callback, because it runs only at the commit. Decide with a read, such as "
        + "SetContainsAsync before SetAdd, or use the result after the commit.");
}

/// <summary>
/// The element that a pop removes at the commit. It converts to a <see cref="PendingResult{T}"/>, but cannot be
/// compared with null, which would look like a test for an empty list.
/// </summary>
[SuppressMessage("Performance", "CA1815", Justification = "A comparison with null must not compile.")]
[SuppressMessage("Usage", "CA2231", Justification = "A comparison with null must not compile.")]
[SuppressMessage("Usage", "CA2225", Justification = "It has the members of its target.")]
public readonly struct PendingElement
{
    private readonly PendingResult<Blob?> _result;

    internal PendingElement(PendingResult<Blob?> result) => _result = result;

    /// <inheritdoc cref="PendingResult{T}.HasValue"/>
    public bool HasValue => _result.HasValue;

    /// <summary>The element, or null if the list was empty.</summary>
    /// <exception cref="InvalidOperationException"><see cref="HasValue"/> is not true.</exception>
    public Blob? Value => _result.Value;

    /// <summary>Returns the same result as a <see cref="PendingResult{T}"/>.</summary>
    public static implicit operator PendingResult<Blob?>(PendingElement element) => element._result;

    /// <inheritdoc cref="PendingResult{T}.ToString"/>
    public override string ToString() => _result.ToString();

    /// <inheritdoc cref="PendingResult{T}.Equals"/>
    public override bool Equals(object? obj) =>
        obj is PendingElement other ? _result == other._result : _result.Equals(obj ?? DBNull.Value);

    /// <inheritdoc/>
    public override int GetHashCode() => _result.GetHashCode();
}
