using System.Collections.Concurrent;
using System.Numerics;
using Quorate.Core;
using Quorate.Doors.Metrics;
using Quorate.Node;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>What INFO tells of what was served. Any thread.</summary>
internal sealed class RedisCounters(MemberClock clock)
{
    private const int MostErrorWords = 128; // Scripts can make up any.
    private const int LeastRateTime = 1000;

    private readonly CommandCount[] _byCommand = [.. CommandTable.WithSubcommands.OrderBy(static spec => spec.Index).Select(static spec => new CommandCount(spec))];
    private long _connections;
    private long _rejections;
    private long _commands;
    private long _errors;
    private long _evicted;
    private long _expired;
    private long _found;
    private long _missed;
    private long _inputBytes;
    private long _outputBytes;
    private long _peakMemory;
    private readonly Lock _rateGate = new();
    private long _rateBegan = clock.Milliseconds;
    private long _rateCommands;
    private long _rate;

    /// <summary>Connections so far.</summary>
    public long Connections => Volatile.Read(ref _connections);

    /// <summary>Connections that <c>maxclients</c> has refused.</summary>
    public long Rejections => Volatile.Read(ref _rejections);

    /// <summary>Commands so far.</summary>
    public long Commands => Volatile.Read(ref _commands);

    /// <summary>The bytes of all requests, and of all replies and messages.</summary>
    public (long Input, long Output) NetworkBytes => (Volatile.Read(ref _inputBytes), Volatile.Read(ref _outputBytes));

    /// <summary>Counts bytes of requests.</summary>
    public void CountInput(int bytes) => Interlocked.Add(ref _inputBytes, bytes);

    /// <summary>Counts bytes of replies and messages.</summary>
    public void CountOutput(int bytes) => Interlocked.Add(ref _outputBytes, bytes);

    /// <summary>Takes a sample of the used memory, and returns the largest sample so far.</summary>
    public long SampleMemory(long bytes)
    {
        lock (_rateGate) { return _peakMemory = Math.Max(_peakMemory, bytes); }
    }

    /// <summary>Keys that had to make room.</summary>
    public long Evicted => Volatile.Read(ref _evicted);

    /// <summary>A key had to make room.</summary>
    public void CountEvicted() => Interlocked.Increment(ref _evicted);

    /// <summary>Keys that have come to their end.</summary>
    public long Expired => Volatile.Read(ref _expired);

    /// <summary>A key has come to its end.</summary>
    public void CountExpired() => Interlocked.Increment(ref _expired);

    /// <summary>Keys that reads have looked for: found, and not. Reads that came between writes are not counted.</summary>
    public (long Found, long Missed) Looks => (Volatile.Read(ref _found), Volatile.Read(ref _missed));

    /// <summary>A read has looked for keys.</summary>
    public void CountLooks((int Found, int Missed) looks)
    {
        if (looks.Found > 0) { Interlocked.Add(ref _found, looks.Found); }
        if (looks.Missed > 0) { Interlocked.Add(ref _missed, looks.Missed); }
    }

    /// <summary>Commands a second, since this was asked for last, or a little longer.</summary>
    public long Rate()
    {
        lock (_rateGate)
        {
            long passed = clock.Milliseconds - _rateBegan;
            if (passed >= LeastRateTime)
            {
                long commands = Commands;
                _rate = Math.Max(0, commands - _rateCommands) * 1000 / passed;
                (_rateBegan, _rateCommands) = (_rateBegan + passed, commands);
            }

            return _rate;
        }
    }

    /// <summary>Errors that were answered.</summary>
    public long Errors => Volatile.Read(ref _errors);

    /// <summary>When the port was opened.</summary>
    public long StartedAt { get; } = clock.Milliseconds;

    /// <summary>A client has come.</summary>
    public void CountConnection() => Interlocked.Increment(ref _connections);

    /// <summary>A client was refused.</summary>
    public void CountRejection() => Interlocked.Increment(ref _rejections);

    /// <summary>What became of a command.</summary>
    public CommandCount this[CommandSpec spec] => _byCommand[spec.Index];

    /// <summary>Of the commands that were used, for metrics.</summary>
    public IEnumerable<CallMeter> Meters => _byCommand.Where(static count => count.Count(CallOutcome.Ok) > 0);

    /// <summary>Errors by their first word.</summary>
    public ConcurrentDictionary<string, long> ByError { get; } = new(StringComparer.Ordinal);

    /// <summary>A command was served so many times.</summary>
    /// <param name="spec">The command.</param>
    /// <param name="microseconds">How long it took, with others of its batch.</param>
    /// <param name="times">How often.</param>
    /// <param name="outcome">How they ended.</param>
    public void CountCommands(CommandSpec spec, long microseconds, int times, CallOutcome outcome)
    {
        Interlocked.Add(ref _commands, times);
        _byCommand[spec.Index].Add(microseconds, times, outcome);
    }

    /// <summary>An error was answered.</summary>
    public void CountError(string word)
    {
        Interlocked.Increment(ref _errors);
        if (ByError.Count < MostErrorWords || ByError.ContainsKey(word)) { ByError.AddOrUpdate(word, 1, static (_, count) => count + 1); }
    }

    /// <summary>CONFIG RESETSTAT.</summary>
    public void Reset()
    {
        Volatile.Write(ref _connections, 0);
        Volatile.Write(ref _rejections, 0);
        Volatile.Write(ref _commands, 0);
        Volatile.Write(ref _errors, 0);
        Volatile.Write(ref _evicted, 0);
        Volatile.Write(ref _expired, 0);
        Volatile.Write(ref _found, 0);
        Volatile.Write(ref _missed, 0);
        Volatile.Write(ref _inputBytes, 0);
        Volatile.Write(ref _outputBytes, 0);
        foreach (CommandCount count in _byCommand) { count.Clear(); }
        ByError.Clear();
    }
}

/// <summary>How often a command was served, and how long that took. Any thread.</summary>
internal sealed class CommandCount(CommandSpec spec) : CallMeter(spec.Name)
{
    private readonly long[] _calls = new long[32]; // By the power of two below which they took, in microseconds.
    private long _microseconds;
    private long _rejected;
    private long _failed;

    /// <inheritdoc/>
    public override bool Waits => (spec.Flags & CommandFlags.Blocking) != 0;

    /// <inheritdoc/>
    public override bool Writes => (spec.Flags & CommandFlags.Write) != 0;

    /// <summary>How often it was served since the last CONFIG RESETSTAT.</summary>
    public long Calls => _calls.Sum();

    /// <summary>How often it was refused before it was tried: its form, or its user's rights.</summary>
    public long Rejected => Volatile.Read(ref _rejected);

    /// <summary>How often its answer was an error.</summary>
    public long Failed => Volatile.Read(ref _failed);

    /// <summary>How long that took.</summary>
    public long Microseconds => Volatile.Read(ref _microseconds);

    /// <summary>How many calls took at most so many microseconds, for each power of two that has some of its own.</summary>
    public (long Most, long Calls)[] Distribution()
    {
        long sum = 0;
        return [.. _calls.Select((calls, power) => (Own: calls, Most: 1L << power, Calls: sum += calls)).Where(static step => step.Own > 0).Select(static step => (step.Most, step.Calls))];
    }

    /// <summary>Returns a percentile in microseconds, rounded up to a power of two. There must be a call.</summary>
    public long Percentile(double percent) =>
        2 * Distribution().First(step => step.Calls >= Calls * percent / 100).Most;

    /// <summary>It was served so many times, each of which took as long.</summary>
    public void Add(long microseconds, int times, CallOutcome outcome)
    {
        Interlocked.Add(ref _calls[Math.Min(BitOperations.Log2((ulong)Math.Max(1, microseconds)), _calls.Length - 1)], times);
        Interlocked.Add(ref _microseconds, microseconds * times);
        Note((int)outcome, TimeSpan.FromMicroseconds(microseconds), times);
    }

    /// <summary>Writes the counts for another member to add.</summary>
    public void WritePart(ByteWriter to)
    {
        foreach (long count in (ReadOnlySpan<long>)[Microseconds, Rejected, Failed, .. _calls]) { to.VarInt(count); }
    }

    /// <summary>Adds what a member's <see cref="WritePart"/> wrote. One thread only.</summary>
    public void AddPart(ref ByteReader reader)
    {
        _microseconds += reader.VarInt();
        _rejected += reader.VarInt();
        _failed += reader.VarInt();
        for (int power = 0; power < _calls.Length; power++) { _calls[power] += reader.VarInt(); }
    }

    /// <summary>It was refused before it was tried.</summary>
    public void Reject() => Interlocked.Increment(ref _rejected);

    /// <summary>It was served, and the answer was an error.</summary>
    public void Fail() => Interlocked.Increment(ref _failed);

    /// <summary>Begins anew, for INFO; what metrics tell only grows.</summary>
    public void Clear()
    {
        Array.Clear(_calls);
        Volatile.Write(ref _microseconds, 0);
        Volatile.Write(ref _rejected, 0);
        Volatile.Write(ref _failed, 0);
    }
}
