using System.Diagnostics.CodeAnalysis;
using System.Runtime.CompilerServices;

namespace Quorate.Core;

/// <summary>Indicates a bug in this program. The node must stop, because its state can no longer be trusted.</summary>
public sealed class InvariantException : Exception
{
    /// <summary>Creates the exception with the violated condition and the values involved.</summary>
    public InvariantException(string message)
        : base(message)
    {
    }
}

/// <summary>
/// Assertions that stay enabled in release builds. They are meant to detect bugs in this program. Do not use them to
/// validate input.
/// </summary>
public static class Invariant
{
    /// <summary>Throws <see cref="InvariantException"/> unless <paramref name="condition"/> holds.</summary>
    /// <param name="condition">The invariant. Its source text becomes part of the message.</param>
    /// <param name="message">
    /// A message with the values involved. The message is built only on failure, so it may be expensive to build.
    /// </param>
    /// <param name="expression">Filled in by the compiler.</param>
    public static void Holds(
        [DoesNotReturnIf(false)] bool condition,
        [InterpolatedStringHandlerArgument(nameof(condition))] FailureMessage message,
        [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        if (!condition) { Fail(expression, message.Text()); }
    }

    /// <summary>Creates the exception for an unreachable branch: <c>throw Invariant.Unreachable(value)</c>.</summary>
    public static InvariantException Unreachable(object? value) => new($"unreachable: {value}");

    [DoesNotReturn]
    private static void Fail(string expression, string text) => throw new InvariantException($"{expression}: {text}");
}

/// <summary>
/// The message of a failed invariant. Its interpolations are evaluated only if the condition is false.
/// </summary>
[InterpolatedStringHandler]
public ref struct FailureMessage
{
    private DefaultInterpolatedStringHandler _text;

    /// <summary>Called by the compiler.</summary>
    public FailureMessage(int literalLength, int formattedCount, bool condition, out bool isNeeded)
    {
        isNeeded = !condition;
        _text = isNeeded ? new(literalLength, formattedCount) : default;
    }

    /// <summary>Called by the compiler.</summary>
    public void AppendLiteral(string value) => _text.AppendLiteral(value);

    /// <summary>Called by the compiler.</summary>
    public void AppendFormatted<T>(T value) => _text.AppendFormatted(value);

    internal string Text() => _text.ToStringAndClear();
}
