using System.Collections.Immutable;
using Quorate.Doors.Common;

namespace Quorate.Doors.Transactions;

/// <summary>
/// Lets the requests of this member whose computed parts write the same keys take turns, in the order of their arrival.
/// They would otherwise keep voiding each other's plans. No safety rests on it. Thread-safe.
/// </summary>
/// <param name="scheduler">Resumes the requests.</param>
internal sealed class PlanTurns(DoorScheduler scheduler)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<ulong, Turn> _last = [];

    /// <summary>Queues a request. It must await <see cref="Turn.Begun"/>, and then call <see cref="Leave"/>.</summary>
    public Turn Enter(ImmutableArray<ulong> keys)
    {
        var turn = new Turn(keys);
        lock (_gate)
        {
            foreach (ulong key in keys)
            {
                if (_last.TryGetValue(key, out Turn? before) && before != turn
                    && before.Followers.LastOrDefault() != turn)
                {
                    before.Followers.Add(turn);
                    turn.Awaited++;
                }

                _last[key] = turn;
            }

            if (turn.Awaited > 0) { turn.Begun = new(); }
        }

        return turn;
    }

    /// <summary>Ends a turn.</summary>
    /// <param name="turn">The turn.</param>
    /// <param name="isStuck">True if its request has run out of time.</param>
    public void Leave(Turn turn, bool isStuck)
    {
        var ready = new List<Turn>();
        lock (_gate)
        {
            foreach (ulong key in turn.Keys.Where(key => _last.GetValueOrDefault(key) == turn)) { _last.Remove(key); }
            foreach (Turn follower in turn.Followers)
            {
                follower.FollowsStuck |= isStuck;
                if (--follower.Awaited == 0) { ready.Add(follower); }
            }
        }

        // Not at once: turns that end without a wait would nest without a bound.
        foreach (Turn follower in ready) { scheduler.Begin(follower.Begun!.SetResult); }
    }

    /// <summary>The place of one request.</summary>
    /// <param name="keys">The hashes of its keys.</param>
    internal sealed class Turn(ImmutableArray<ulong> keys)
    {
        /// <summary>The hashes of its keys.</summary>
        public ImmutableArray<ulong> Keys => keys;

        /// <summary>Completes when the earlier turns have ended; null if there were none.</summary>
        public TaskCompletionSource? Begun { get; set; }

        /// <summary>True if one of those has run out of time.</summary>
        public bool FollowsStuck { get; set; }

        /// <summary>The number of those that have not ended.</summary>
        public int Awaited { get; set; }

        /// <summary>The turns that wait for it.</summary>
        public List<Turn> Followers { get; } = [];
    }
}
