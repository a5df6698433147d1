using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Serializes a stream, with its groups, as redis-server 7.0 does. <see cref="RdbStream"/> tells of the format.</summary>
internal sealed class RdbStreamDump(StreamLog stream, ByteWriter to)
{
    private const int MostNodeBytes = 4096; // stream-node-max-bytes

    private readonly ListpackWriter _node = new();
    private readonly List<byte[]> _names = []; // Of the node's first entry.
    private readonly WordList _entry = new();
    private StreamId _first;
    private int _entries; // Of the node.
    private ulong _nodes;

    /// <summary>Writes it, with its type.</summary>
    public void Write()
    {
        to.U8((byte)RdbType.Stream70);
        int begin = to.Length;
        RdbExport.Finish(WriteNodes());
        RdbOutput.InsertLength(to, begin, _nodes);
        RdbExport.Finish(WriteState());
    }

    /// <summary>Writes it without its type. It reads the entries twice, as the number of nodes comes first.</summary>
    public IEnumerable<ByteWriter> WriteInSteps()
    {
        var trial = new RdbStreamDump(stream, new ByteWriter());
        foreach (ByteWriter step in trial.WriteNodes()) { step.Clear(); }
        RdbOutput.Length(to, trial._nodes);
        foreach (ByteWriter step in WriteNodes().Concat(WriteState())) { yield return step; }
    }

    private IEnumerable<ByteWriter> WriteState()
    {
        RdbOutput.Length(to, (ulong)stream.Count);
        WriteId(stream.Last);
        WriteId(stream.First);
        WriteId(stream.LastDeleted);
        RdbOutput.Length(to, (ulong)stream.Added);
        List<StreamGroup> groups = StreamGroup.All(stream);
        RdbOutput.Length(to, (ulong)groups.Count);
        foreach (ByteWriter step in groups.SelectMany(WriteGroup)) { yield return step; }
    }

    private IEnumerable<ByteWriter> WriteNodes()
    {
        using var walk = new StreamLog.Walk(stream, default, StreamId.Max);
        while (walk.Next())
        {
            walk.Read(_entry);
            Add(walk.Id, _entry.Words);
            yield return to;
        }

        if (_entries > 0) { EndNode(); }
    }

    private void Add(StreamId id, Arguments words)
    {
        if (_entries == StreamLog.NodeEntries || (_entries > 0 && _node.Length + 1 + words.Length >= MostNodeBytes)) { EndNode(); }
        if (_entries++ == 0) { BeginNode(id, words); }
        bool isAlike = words.Count == 2 * _names.Count;
        for (int i = 0; isAlike && i < _names.Count; i++) { isAlike = words[2 * i].SequenceEqual(_names[i]); }
        int begin = _node.Count;
        _node.Add(isAlike ? RdbStream.HasMasterFields : 0);
        _node.Add(unchecked((long)(id.Milliseconds - _first.Milliseconds)));
        _node.Add(unchecked((long)(id.Sequence - _first.Sequence)));
        if (!isAlike) { _node.Add(words.Count / 2); }
        for (int i = isAlike ? 1 : 0; i < words.Count; i += isAlike ? 2 : 1) { _node.Add(words[i]); }
        _node.Add(_node.Count - begin);
    }

    private void BeginNode(StreamId id, Arguments words)
    {
        _first = id;
        _names.Clear();
        for (int i = 0; i < words.Count; i += 2) { _names.Add(words[i].ToArray()); }
        _node.Add(0); // How many entries: known at the end.
        _node.Add(0); // Deleted ones.
        _node.Add(_names.Count);
        foreach (byte[] name in _names) { _node.Add(name); }
        _node.Add(0);
    }

    private void EndNode()
    {
        RdbOutput.Length(to, StreamId.Bytes);
        _first.WriteRow(to);
        _node.SetFirst((byte)_entries);
        _node.Write(to);
        _entries = 0;
        _nodes++;
    }

    private void WriteId(StreamId id)
    {
        RdbOutput.Length(to, id.Milliseconds);
        RdbOutput.Length(to, id.Sequence);
    }

    private void WriteTime(long time) => to.U64((ulong)stream.Data.ToUnixTime(time));

    private IEnumerable<ByteWriter> WriteGroup(StreamGroup group)
    {
        RdbOutput.String(to, group.Name);
        WriteId(group.Last);
        RdbOutput.Length(to, unchecked((ulong)(group.EntriesRead ?? -1)));
        RdbOutput.Length(to, (ulong)group.Pending);
        using (var walk = new StreamGroup.PendingWalk(group, default))
        {
            while (walk.Next())
            {
                PendingEntry pending = walk.Pending;
                walk.Id.WriteRow(to);
                WriteTime(pending.Delivered);
                RdbOutput.Length(to, (ulong)pending.Times);
                yield return to;
            }
        }

        List<StreamConsumer> consumers = group.AllConsumers();
        RdbOutput.Length(to, (ulong)consumers.Count);
        foreach (StreamConsumer consumer in consumers)
        {
            RdbOutput.String(to, consumer.Name);
            WriteTime(consumer.Seen);
            RdbOutput.Length(to, (ulong)consumer.Pending);
            using var walk = new StreamGroup.PendingWalk(group, default, consumer);
            while (walk.Next())
            {
                walk.Id.WriteRow(to);
                yield return to;
            }
        }
    }
}
