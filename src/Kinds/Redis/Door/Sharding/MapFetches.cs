using System.Buffers.Binary;
using System.Text;
using Quorate.Redis.Machine;

namespace Quorate.Redis.Door;

/// <summary>
/// Records when each client host has last fetched the slot map. Many clients fetch it on a separate connection, and at
/// any member. Hosts with the same hash share a record, which bounds the memory. Thread-safe.
/// </summary>
/// <param name="keyspace">The keyspace.</param>
internal sealed class MapFetches(RedisKeyspace keyspace)
{
    private const int MaxRecords = 4096;

    private readonly Dictionary<ulong, long> _times = [];

    /// <summary>Notes that a client has fetched the map from this member.</summary>
    public void Note(string address)
    {
        lock (_times) { _times[RecordOf(HostOf(address))] = keyspace.Scheduler.CoarseMilliseconds; }
    }

    /// <summary>True if the host of a client has fetched the map from any member since a time of this member.</summary>
    public async Task<bool> HasFetchedAsync(string address, long since)
    {
        byte[] host = HostOf(address);
        ReadOnlyMemory<byte> own = Answer(host);
        long asked = keyspace.Scheduler.CoarseMilliseconds;
        var answers = await keyspace.Members.AskAllAsync(_ => new(keyspace, QueryCode.MapFetch, host))
            .ConfigureAwait(false);
        return answers.Select(static answer => answer.Reply).Append(own).Any(IsRecent);

        bool IsRecent(ReadOnlyMemory<byte> age) =>
            BinaryPrimitives.TryReadInt64LittleEndian(age.Span, out long passed) && asked - passed >= since;
    }

    /// <summary>Returns the milliseconds since a host's last fetch from this member, or nothing.</summary>
    public ReadOnlyMemory<byte> Answer(ReadOnlySpan<byte> host)
    {
        long time;
        lock (_times)
        {
            if (!_times.TryGetValue(RecordOf(host), out time)) { return default; }
        }

        byte[] age = new byte[sizeof(long)];
        BinaryPrimitives.WriteInt64LittleEndian(age, keyspace.Scheduler.CoarseMilliseconds - time);
        return age;
    }

    private static byte[] HostOf(string address) =>
        Encoding.ASCII.GetBytes(address.LastIndexOf(':') is >= 0 and var end ? address[..end] : address);

    private static ulong RecordOf(ReadOnlySpan<byte> host) => MurmurHash.Compute(host) % MaxRecords;
}
