using System.Buffers.Binary;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Makes a key of what DUMP gave, here or elsewhere. All of it is read once before anything is written, so that what is malformed changes nothing.</summary>
internal sealed class RdbRestore
{
    private const int SealBytes = 2 + 8;
    private const long MostExpanded = 64L * 1024 * 1024; // What a command of some KiB could make every member write, if there were no limit.

    private readonly RdbType _type;
    private readonly ReadOnlyMemory<byte> _value;
    private readonly int _version;
    private readonly Dataset? _data;
    private RdbModule? _module;

    private RdbRestore(ReadOnlyMemory<byte> dump, int version, Dataset? data)
    {
        (_version, _data) = (version, data);
        _type = (RdbType)dump.Span[0];
        _value = dump[1..^SealBytes];
    }

    /// <summary>Opens what DUMP gave. Null if its version is not known here, or its checksum is wrong.</summary>
    /// <param name="dump">The payload.</param>
    /// <param name="data">Has the feature level and the limits of a client's command; null for a member's copy.</param>
    public static RdbRestore? Open(ReadOnlyMemory<byte> dump, Dataset? data = null)
    {
        ReadOnlySpan<byte> bytes = dump.Span;
        if (bytes.Length <= SealBytes) { return null; }
        int version = BinaryPrimitives.ReadUInt16LittleEndian(bytes[^SealBytes..]);
        bool isRight = RdbValue.IsKnownVersion(version, data?.HasRedis8 ?? true) &&
            BinaryPrimitives.ReadUInt64LittleEndian(bytes[^8..]) == Crc64.Add(0, bytes[..^8]);
        return isRight ? new RdbRestore(dump, version, data) : null;
    }

    /// <summary>True if <see cref="IsRight"/> found the value larger than Quorate allows.</summary>
    public bool IsTooLarge { get; private set; }

    /// <summary>True if it can be stored.</summary>
    public bool IsRight()
    {
        var input = new RdbInput(_value);
        if (!RdbValue.IsIn(_type, _version)) { return false; }
        if (_type == RdbType.Module && _data?.HasRedis8 != false)
        {
            _module = ReadModule(input);
            IsTooLarge = input.AtEnd && input.HasSkipped;
            return _module is not null && input.AtEnd;
        }

        bool isEmpty = RdbValue.KeyTypeOf(_type) != KeyType.Stream;
        foreach (RdbPart _ in RdbValue.Read(_type, input))
        {
            isEmpty = false;
            IsTooLarge = !input.Failed && input.Expanded > MostExpanded;
            if (input.Failed || IsTooLarge) { return false; }
        }

        IsTooLarge = input.AtEnd && input.HasSkipped;
        return input.AtEnd && !input.HasSkipped && !isEmpty;
    }

    /// <summary>Puts it in place of what a key holds. Only if it <see cref="IsRight"/>.</summary>
    /// <param name="data">Where the key lies.</param>
    /// <param name="entry">The key.</param>
    /// <param name="end">When it ends; null: never.</param>
    public void Store(Dataset data, Entry entry, Expiry? end)
    {
        KeyType type = RdbValue.KeyTypeOf(_type);
        IEnumerable<RdbPart> parts = RdbValue.Read(_type, new RdbInput(_value));
        entry.Renew(type);
        end?.ApplyTo(ref entry.Head);
        switch (type)
        {
            case KeyType.None when _type == RdbType.Module:
                (_module ?? ReadModule(new RdbInput(_value)))!.Store(data, entry);
                break;
            case KeyType.String:
                foreach (RdbPart part in parts) { data.Save(entry, part.Name.Written); }
                break;
            case KeyType.List:
                var list = new ElementList(data, entry);
                foreach (RdbPart part in parts) { list.Push(part.Name.Written, atHead: false); }
                list.Save();
                break;
            case KeyType.Set:
                var set = new FieldMap(data, entry);
                foreach (RdbPart part in parts) { set.Put(part.Name.Written, default); }
                set.Save();
                break;
            case KeyType.Hash:
                var hash = new HashFields(data, entry);
                foreach (RdbPart part in parts) { Put(data, hash, part); }
                hash.Save();
                break;
            case KeyType.SortedSet:
                var sorted = new ScoreMap(data, entry);
                foreach (RdbPart part in parts) { sorted.Put(part.Name.Written, part.Score); }
                sorted.Save();
                break;
            case KeyType.Stream:
                StoreStream(new StreamLog(data, entry), parts);
                break;
            default:
                throw Invariant.Unreachable(type);
        }
    }

    private RdbModule? ReadModule(RdbInput input) =>
        RdbModule.Read(input, (int)MostExpanded, new WorkBudget(_data), out _);

    private void StoreStream(StreamLog stream, IEnumerable<RdbPart> parts)
    {
        StreamGroup? group = null;
        StreamConsumer? consumer = null;
        stream.Create();
        foreach (RdbPart part in parts)
        {
            switch (part.Kind)
            {
                case RdbPartKind.Entry:
                    stream.Add(new StreamId(part.Id), part.Words.Words, 0);
                    break;
                case RdbPartKind.Log:
                    stream.Last = new StreamId(part.Id);
                    stream.LastDeleted = new StreamId(part.LastDeleted);
                    stream.Added = Math.Clamp(part.Count, stream.Count, StreamLog.MostCounted);
                    stream.Save();
                    break;
                case RdbPartKind.Group:
                    group?.Save();
                    group = StreamGroup.Create(stream, part.Name.Written);
                    group.Last = new StreamId(part.Id);
                    group.EntriesRead = _type == RdbType.Stream5 ? stream.AddedUpTo(group.Last) : part.Count < 0 ? null : Math.Min(part.Count, StreamLog.MostCounted);
                    break;
                case RdbPartKind.Consumer:
                    // The empty name of the released entries may be that of a real consumer too.
                    consumer = _type == RdbType.Stream88 && part.Name.Length == 0 ? group!.FindConsumer([]) : null;
                    consumer ??= group!.AddConsumer(part.Name.Written);
                    consumer.Active = consumer.Seen = stream.Data.ToClock(part.Time);
                    break;
                default:
                    group!.Deliver(new StreamId(part.Id), consumer!, stream.Data.ToClock(part.Time), part.Count, before: null);
                    break;
            }
        }

        group?.Save();
    }

    private static void Put(Dataset data, HashFields hash, RdbPart part)
    {
        Expiry? end = part.Time == 0 ? null : Expiry.From(data, part.Time, 1, isAbsolute: true);
        if (end is not { IsPast: true }) { hash.Put(part.Name.Written, part.Value.Written, end ?? default); }
    }
}
