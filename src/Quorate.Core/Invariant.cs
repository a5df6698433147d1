using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using System.Runtime.CompilerServices;
using System.Text;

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
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public static void Holds(
        [DoesNotReturnIf(false)] bool condition,
        [InterpolatedStringHandlerArgument(nameof(condition))] FailureMessage message,
        [CallerArgumentExpression(nameof(condition))] string expression = "")
    {
        if (!condition) { Fail(expression, message.Text); }
    }

    /// <summary>Creates the exception for an unreachable branch: <c>throw Invariant.Unreachable(value)</c>.</summary>
    public static InvariantException Unreachable(object? value) => new($"unreachable: {value}");

    [DoesNotReturn]
    private static void Fail(string expression, StringBuilder? text) =>
        throw new InvariantException($"{expression}: {text}");
}

/// <summary>
/// The message of a failed invariant. Its interpolations are evaluated only if the condition is false.
/// </summary>
/// <remarks>
/// The struct is a single reference, and its members are inlined. A check that holds therefore costs only its
/// condition, whereas a larger struct would be cleared and copied for every check.
/// </remarks>
[InterpolatedStringHandler]
public ref struct FailureMessage
{
    /// <summary>Called by the compiler.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public FailureMessage(int literalLength, int formattedCount, bool condition, out bool isNeeded)
    {
        isNeeded = !condition;
        Text = condition ? null : Begin(literalLength + formattedCount);
    }

    internal StringBuilder? Text { get; }

    /// <summary>Called by the compiler.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly void AppendLiteral(string value) => Append(Text, value);

    /// <summary>Called by the compiler.</summary>
    [MethodImpl(MethodImplOptions.AggressiveInlining)]
    public readonly void AppendFormatted<T>(T value) => Append(Text, value);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static StringBuilder Begin(int capacity) => new(capacity);

    [MethodImpl(MethodImplOptions.NoInlining)]
    private static void Append<T>(StringBuilder? text, T value) =>
        text?.Append(CultureInfo.InvariantCulture, $"{value}");
}
