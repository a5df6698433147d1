using System.CommandLine;

namespace Quorate.Cli;

/// <summary>The streams of one run of a command, and a clock that a test can replace.</summary>
internal sealed class Invocation(TimeProvider? clock) : InvocationConfiguration
{
    private readonly TimeProvider? _clock = clock;

    public static TimeProvider ClockOf(ParseResult parsed) =>
        (parsed.InvocationConfiguration as Invocation)?._clock ?? TimeProvider.System;
}
