namespace Quorate.Redis.Door;

/// <summary>The result of running a batch.</summary>
/// <param name="IsAnswered">
/// False if the connection ends, because the outcome is unknown or the client moves to another member.
/// </param>
/// <param name="Declined">For a step of a pipeline, the number of commands at its end that have not run.</param>
internal readonly record struct BatchResult(bool IsAnswered, int Declined = 0)
{
    /// <summary>Each command has its reply, which may be an error, or was returned to the session.</summary>
    public static BatchResult Answered => new(IsAnswered: true);
}

/// <summary>What the <see cref="LogRoute"/> or the <see cref="ViewRoute"/> asks the runner to do next.</summary>
internal enum RouteResult : byte
{
    /// <summary>Nothing: each command has its reply, which may be an error.</summary>
    Answered,

    /// <summary>Nothing: the connection ends.</summary>
    Closed,

    /// <summary>Run the remaining commands over a new view.</summary>
    NeedsView,

    /// <summary>Propose the remaining commands to the log.</summary>
    NeedsLog,

    /// <summary>Route the remaining commands again, because the shard has other slots than expected.</summary>
    WrongShard,
}
