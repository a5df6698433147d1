using System.Diagnostics;
using Quorate.Core;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/*
 * Commands that wait for a key. The machine answers them at once, with nothing if there is nothing: then the client stands in a queue for its keys, and the command is sent
 * again when something has happened to one of them. It is in the queue before it looks for the first time, so no change is missed.
 */
internal sealed partial class RedisSession
{
    private BlockedClients.Waiter? _waiter;

    private async ValueTask BlockAsync(CommandSpec spec, Arguments words)
    {
        await FinishAsync().ConfigureAwait(false);
        if (HasEnded(words)) { return; }
        if (_hasWritten) { await Keyspace.Blocked.SettleAsync().ConfigureAwait(false); }
        _hasWritten = !spec.IsReadOnly;
        await WaitForPauseAsync(spec, words).ConfigureAwait(false);
        long microseconds = 0; // Of the attempt that was answered: waiting is no work.
        TimeProvider clock = Keyspace.Scheduler;
        long came = clock.GetTimestamp();
        long? time = WaitTime.Of(spec, words); // 0: for ever.
        using BlockedClients.Waiter waiter = Keyspace.Blocked.Add(Database, BlockedClients.KeysOf(spec, words), sharesAll: spec.Group == "stream");
        if (spec.Name == "xread" && time is not null)
        {
            if (await ResolveAsync(words).ConfigureAwait(false) is not { } resolved) { return; }
            words = resolved;
        }

        for (bool isFirst = true; ; isFirst = false)
        {
            if (TryLeave())
            {
                Keep(time > 0 ? WaitTime.With(spec, words, Left()) : words); // He waits there for the rest of his time.
                return;
            }

            Forget();
            if (TryFindGroup(words, out KeyspaceGroup group, out _, out _) && Keyspace.IsAway(group.Shard))
            {
                waiter.Dispose(); // Nobody here may wait for him to look.
                if (!await WaitElsewhereAsync(words, () => time is null ? 0 : Left()).ConfigureAwait(false)) { return; }
                break;
            }

            Add(spec, words);
            _isBrief = false; // XREAD may read much.
            BeginTracked(_batch);
            _isWriting = !spec.IsReadOnly;
            _hasUnseen |= time is not null; // A view that this node has already may lack what has woken it, and nobody would wake it again.
            long begun = Stopwatch.GetTimestamp();
            bool isDone = await RunAsync().ConfigureAwait(false);
            microseconds = (long)Stopwatch.GetElapsedTime(begun).TotalMicroseconds;
            Forget();
            if (!isDone) { return; }
            Settle();
            if (_bytes.Length > 0 && _bytes.Written[0] == (byte)'-') { waiter.PassOn(); }
            if (!isFirst && BlockedReply.InPlaceOf(_bytes.Written, spec, Protocol) is { } other)
            {
                _bytes.Clear();
                _bytes.Raw(other);
            }

            long left = Left();
            if (!BlockedReply.IsEmpty(_bytes.Written) || time is null || left <= 0) { break; }

            // What was answered so far must not wait for this.
            EndTracked();
            Output.Begin();
            _waiter = waiter;
            Keyspace.Blocked.Name(waiter, Id);
            bool isCalled;
            using (Output.Input?.ReadAhead())
            {
                TimeSpan timeout = TimeSpan.FromMilliseconds(Math.Min(left, int.MaxValue));
                isCalled = await waiter.WaitAsync(timeout, Gone).ConfigureAwait(false);
            }

            _waiter = null;
            if (waiter.Reason is { Length: > 0 } error)
            {
                _bytes.Clear();
                _reply.Error(error);
            }

            if (waiter.Reason is not null || (!isCalled && Left() <= 0)) { break; }
        }

        Count(spec, microseconds);
        if (_bytes.Written.StartsWith("-"u8)) { Keyspace.Counters[spec].Fail(); }
        if (Keyspace.SlowLog.Wants(microseconds)) { NoteSlow(words, microseconds); }
        Send();

        long Left() => time > 0 ? time.Value - (long)clock.GetElapsedTime(came).TotalMilliseconds : long.MaxValue;
    }
}
