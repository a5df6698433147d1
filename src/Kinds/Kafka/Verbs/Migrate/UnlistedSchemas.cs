using System.Buffers.Binary;
using Quorate.Kafka.Machine.Records;

namespace Quorate.Kafka.Verbs.Migrate;

/// <summary>Finds schemas that records use, but that the source hides from the user of the migration.</summary>
/// <param name="listed">The ids that the source has listed.</param>
internal sealed class UnlistedSchemas(IReadOnlySet<int> listed)
{
    // Other binary data can look like ids, so the number of questions needs a limit.
    private const int MaxIdsPerField = 32;

    private readonly Dictionary<(string Topic, bool IsKey), HashSet<int>> _ids = [];

    /// <summary>Remembers the ids with which a record's key and value begin.</summary>
    public void Note(string topic, StreamRecord record)
    {
        Note((topic, true), record.Key.GetValueOrDefault().Span);
        Note((topic, false), record.Value.GetValueOrDefault().Span);
    }

    /// <summary>Returns a difference for each id that is a schema in the source.</summary>
    /// <param name="exists">Asks the source whether it has an id.</param>
    public async Task<List<string>> FindAsync(Func<int, Task<bool>> exists)
    {
        List<string> differences = [];
        foreach ((string topic, int id) in _ids.SelectMany(static one => one.Value.Select(id => (one.Key.Topic, id)))
            .DistinctBy(static one => one.id))
        {
            if (!await exists(id)) { continue; }
            differences.Add(
                $"schema {id}: records of topic {topic} use it, but the source lists it under no subject. Check that "
                + "the user of --from-registry may read all subjects.");
        }

        return differences;
    }

    private void Note((string, bool) field, ReadOnlySpan<byte> data)
    {
        int id = data is [0, _, _, _, _, ..] ? BinaryPrimitives.ReadInt32BigEndian(data[1..]) : 0;
        if (id <= 0 || listed.Contains(id)) { return; }
        if (!_ids.TryGetValue(field, out HashSet<int>? ids)) { _ids[field] = ids = []; }
        if (ids.Count < MaxIdsPerField) { ids.Add(id); }
    }
}
