namespace Quorate.Client.Calls;

/// <summary>What follows a failed attempt.</summary>
/// <param name="IsOver">The call has failed.</param>
/// <param name="Pause">Else: the time to wait before the next attempt.</param>
/// <param name="WithNewToken">The token is of no use any more.</param>
/// <param name="IsLate">It is over only since there is no time left for another attempt.</param>
internal readonly record struct NextStep(bool IsOver, TimeSpan Pause = default, bool WithNewToken = false, bool IsLate = false);

/// <summary>
/// The attempts of one call: whom to ask and for how long, and after a failure whether to ask again, whom and when. It has no clock, no
/// randomness and no transport: those are the caller's, so that simulated clients run this very code.
/// </summary>
/// <remarks>A write of unknown outcome is never sent again, since it could happen twice; what did certainly not happen is.</remarks>
internal sealed class CallRetries(RetryRules rules, EndpointSet endpoints, Repeat repeat, bool hasUser)
{
    // A new token may not have reached the member that is asked next, so a rejection may repeat; but not for ever.
    private const int MostRejections = 5;

    private bool _waitsForEndpoints = rules.WaitsForEndpoints;
    private Backoff _backoff;
    private int _pauses;
    private int _rejections;
    private HashSet<int>? _unreached; // Since one was reached.

    /// <summary>Whom to ask now.</summary>
    public int Endpoint { get; private set; }

    /// <summary>An attempt so far may have changed something. Never true of a read. A doubt stays: no later answer takes it back.</summary>
    public bool MayHaveHappened { get; private set; }

    /// <summary>Begins an attempt: chooses <see cref="Endpoint"/>.</summary>
    /// <param name="now">Time since any fixed moment.</param>
    /// <param name="left">Time until the call's deadline.</param>
    /// <param name="most">Of what may be repeated: another time for one attempt than the rules'.</param>
    /// <returns>The time that the attempt may take.</returns>
    public TimeSpan Begin(TimeSpan now, TimeSpan left, TimeSpan? most = null)
    {
        Endpoint = endpoints.Choose(now, _unreached);

        // What cannot be repeated gets all the time there is: to give up early would only make its outcome unknown.
        TimeSpan time = repeat == Repeat.IfNothingHappened ? left : most ?? rules.AttemptTime;
        return time < left ? time : left;
    }

    /// <summary>The attempt was answered. If it is a stream that breaks later, patience begins anew; and who was there once is waited for.</summary>
    public void Answered()
    {
        endpoints.Succeeded(Endpoint);
        _backoff.Reset();
        (_pauses, _rejections, _unreached, _waitsForEndpoints) = (0, 0, null, true);
    }

    /// <summary>The attempt was given up by the caller, or by its deadline.</summary>
    public void Abandoned(bool wasSent) => MayHaveHappened |= wasSent && repeat != Repeat.Freely;

    /// <summary>The attempt failed.</summary>
    /// <param name="failure">How.</param>
    /// <param name="now">Time since any fixed moment.</param>
    /// <param name="left">Time until the call's deadline.</param>
    /// <param name="random">From 0 to 1.</param>
    public NextStep Failed(FailureKind failure, TimeSpan now, TimeSpan left, double random)
    {
        MayHaveHappened |= failure is FailureKind.Unknown or FailureKind.FinalButUnknown && repeat != Repeat.Freely;
        if (failure != FailureKind.NotSent) { _unreached = null; }
        if (failure is FailureKind.NotSent or FailureKind.NotNow or FailureKind.Unknown) { endpoints.Failed(Endpoint, now); }
        return failure switch
        {
            FailureKind.NotSent => AfterSilence(now, left, random),
            FailureKind.NotNow => AfterPause(left, random),
            FailureKind.BadToken when !hasUser || ++_rejections > MostRejections => new(IsOver: true),
            FailureKind.BadToken when _rejections == 1 => AtOnce(left) with { WithNewToken = true },
            FailureKind.BadToken => AfterPause(left, random) with { WithNewToken = true },
            FailureKind.Unknown when repeat != Repeat.IfNothingHappened => AfterPause(left, random),
            _ => new(IsOver: true),
        };
    }

    // Whoever cannot be reached costs no pause while there is somebody else to ask.
    private NextStep AfterSilence(TimeSpan now, TimeSpan left, double random)
    {
        bool isFirst = (_unreached ??= []).Add(Endpoint);
        bool isLast = _unreached.Count == endpoints.Count;
        if (isLast && !_waitsForEndpoints) { return new(IsOver: true); }
        return (isFirst && !isLast) || endpoints.HasHealthy(now) ? AtOnce(left) : AfterPause(left, random);
    }

    private static NextStep AtOnce(TimeSpan left) => new(left <= TimeSpan.Zero, IsLate: left <= TimeSpan.Zero);

    // To wait beyond the deadline would help nobody.
    private NextStep AfterPause(TimeSpan left, double random)
    {
        if (_pauses++ >= rules.MostPauses) { return new(IsOver: true); }
        TimeSpan pause = _backoff.Next(random);
        return new(pause >= left, pause, IsLate: pause >= left);
    }
}
