using System.Buffers.Binary;
using System.Globalization;
using System.Text;
using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// Goes through an RDB file of any length, or the same as a replica gets it, and tells by which commands what is in it can be made again. A small value comes as one RESTORE,
/// a large one in pieces, so that memory is bounded: by some MiB, and what is pending in one group of a stream.
/// A Bloom filter is held whole, because the command that creates it needs numbers that follow its bits.
/// </summary>
/// <remarks>The file's marks are those of the public readers that <see cref="RdbValue"/> names.</remarks>
public sealed class RdbReader
{
    private const int FirstWithChecksum = 5;
    private const int MostExpanded = 16 * 1024 * 1024; // Of a value that comes as one RESTORE.

    private readonly RdbInput _input;
    private readonly IEnumerator<Arguments> _commands;
    private readonly ByteWriter _key = new();
    private readonly ByteWriter _text = new();
    private readonly ByteWriter _dump = new();
    private readonly WordList _words = new();
    private long? _expiresAt;

    /// <summary>Reads a file.</summary>
    /// <param name="source">Gives its bytes. What it throws passes through.</param>
    public RdbReader(RdbSource source)
    {
        _input = new RdbInput(source);
        _commands = ReadFile().GetEnumerator();
    }

    private RdbReader(RdbInput dump, ReadOnlySpan<byte> key, long? expiresAt)
    {
        _input = dump;
        _key.Raw(key);
        _expiresAt = expiresAt;
        _commands = ReadDump().GetEnumerator();
    }

    /// <summary>
    /// Milliseconds that are added to the expiry time of each key. If it is set, the TTLs of fields always come as
    /// HPEXPIREAT commands, so that the caller can postpone them too.
    /// </summary>
    public long EndsLaterBy { get; init; }

    /// <summary>The longest value of the type string that it reads. It holds such a value in memory.</summary>
    public int MaxStringBytes
    {
        get => _input.MaxTextBytes;
        init => _input.MaxTextBytes = value;
    }

    /// <summary>Bytes of a value that comes as one RESTORE.</summary>
    internal int MostWholeBytes { get; init; } = 1024 * 1024;

    /// <summary>The database that the command is for.</summary>
    public int Database { get; private set; }

    /// <summary>The command: all that belongs to a key follow each other. Valid until the next one is asked for.</summary>
    public Arguments Command { get; private set; } = new();

    /// <summary>The key that it is about; empty for a function or a script.</summary>
    public ReadOnlySpan<byte> Key => _key.Written;

    /// <summary>How many keys were begun.</summary>
    public long Keys { get; private set; }

    /// <summary>Why the key cannot be taken along; else null. The command then removes what was made of it.</summary>
    public string? Loss { get; private set; }

    /// <summary>What is wrong with the file, once there is no next command; null: it was read to its end, and its checksum is right.</summary>
    public string? Problem { get; private set; }

    /// <summary>True once it has met an unknown format, whose value ordinary commands may still read.</summary>
    public bool HasUnknownFormat { get; private set; }

    /// <summary>Reads what DUMP gave of a key, but for its last ten bytes.</summary>
    /// <param name="source">Gives the bytes.</param>
    /// <param name="key">The key.</param>
    /// <param name="expiresAt">When it ends, in milliseconds of Unix time; null: never.</param>
    public static RdbReader OfDump(RdbSource source, ReadOnlySpan<byte> key, long? expiresAt) =>
        new(new RdbInput(source), key, expiresAt);

    /// <summary>Reads a result of DUMP that is in memory.</summary>
    public static RdbReader OfDump(byte[] dump, ReadOnlySpan<byte> key, long? expiresAt) =>
        new(new RdbInput(dump), key, expiresAt);

    /// <summary>Moves to the next command. False at the end, and where the file makes no sense.</summary>
    public bool Next()
    {
        Loss = null;
        if (Problem is null && _commands.MoveNext())
        {
            Command = _commands.Current;
            return true;
        }

        if (_input.Failed) { Problem ??= $"it is damaged or cut short at about byte {_input.Position}"; }
        return false;
    }

    private IEnumerable<Arguments> ReadDump()
    {
        foreach (Arguments command in ReadValue((RdbType)_input.U8(), version: null)) { yield return command; }
    }

    private IEnumerable<Arguments> ReadFile()
    {
        if (!TryReadVersion(out int version)) { yield break; }
        while (!_input.Failed && Problem is null)
        {
            byte first = _input.U8();
            switch ((RdbMark)first)
            {
                case RdbMark.End:
                    ReadChecksum(version);
                    yield break;
                case RdbMark.Database:
                    Database = (int)Math.Min(int.MaxValue, _input.Length());
                    break;
                case RdbMark.EndSeconds:
                    _expiresAt = (_input.Raw(4) is { Length: 4 } seconds ? BinaryPrimitives.ReadInt32LittleEndian(seconds) : 0) * 1000L;
                    break;
                case RdbMark.EndMilliseconds:
                    _expiresAt = unchecked((long)_input.U64());
                    break;
                case RdbMark.Fact:
                    _key.Clear();
                    _input.String(_dump);
                    _input.String(_text);
                    if (_dump.Written.SequenceEqual("lua"u8)) { yield return Say("SCRIPT"u8, "LOAD"u8, _text.Written); } // Before 7.0, scripts are kept.
                    break;
                case RdbMark.Function:
                    _key.Clear();
                    _input.String(_text);
                    if (!_input.Failed) { yield return Say("FUNCTION"u8, "LOAD"u8, "REPLACE"u8, _text.Written); }
                    break;
                case RdbMark.ModuleData:
                    _input.Length(); // The module.
                    RdbModule.SkipFields(_input);
                    break;
                case RdbMark.Frequency:
                    _input.U8();
                    break;
                case RdbMark.IdleTime or RdbMark.Sizes or RdbMark.Slot:
                    int numbers = (RdbMark)first == RdbMark.IdleTime ? 1 : (RdbMark)first == RdbMark.Sizes ? 2 : 3;
                    for (; numbers > 0; numbers--) { _input.Length(); }
                    break;
                default:
                    foreach (Arguments command in ReadValue((RdbType)first, version)) { yield return command; }
                    _expiresAt = null;
                    break;
            }
        }
    }

    // A new version adds types and keeps the old ones, so only an unknown type ends the reading.
    private bool TryReadVersion(out int version)
    {
        ReadOnlySpan<byte> header = _input.Raw(9);
        ReadOnlySpan<byte> digits =
            header.StartsWith("REDIS"u8) ? header[5..] : header.StartsWith("VALKEY"u8) ? header[6..] : default;
        if (!int.TryParse(digits, NumberStyles.None, CultureInfo.InvariantCulture, out version) || version < 1)
        {
            (Problem, HasUnknownFormat) = ("it is no RDB file", true);
        }

        return Problem is null;
    }

    private void ReadChecksum(int version)
    {
        ulong computed = _input.Checksum;
        ulong told = version >= FirstWithChecksum ? _input.U64() : 0; // 0: whoever wrote it was told not to compute one.
        if (!_input.Failed && told != 0 && told != computed) { Problem = "its checksum is wrong"; }
    }

    // The number of elements, an optional insert position, and each element with its index and a tag.
    private void SkipArray()
    {
        ulong left = _input.Length();
        if (_input.Length() != 0) { _input.Length(); }
        for (; left > 0 && !_input.Failed; left--)
        {
            _input.Length();
            bool isNumber = _input.Length() is 1 or 2;
            if (isNumber) { _input.U64(); }
            else { _input.String(_text); }
        }
    }

    private IEnumerable<Arguments> ReadModule()
    {
        RdbModule? value = RdbModule.Read(_input, BloomHeader.MaxBytes, new WorkBudget(null), out bool isUnknown);
        HasUnknownFormat |= isUnknown;
        return value is not null ? Replace(value.ToCommands(_key.ToArray()))
            : _input.Failed ? []
            : [Lose("it is a module's value, and its type, format or size is not supported")];
    }

    private IEnumerable<Arguments> Replace(IEnumerable<Arguments> commands)
    {
        yield return Say("UNLINK"u8, Key);
        foreach (Arguments command in commands) { yield return command; }
        if (_input.Failed || _expiresAt is null) { yield break; }
        yield return Say("PEXPIREAT"u8, Key, Encoding.ASCII.GetBytes(End.ToString(CultureInfo.InvariantCulture)));
    }

    private IEnumerable<Arguments> ReadValue(RdbType type, int? version)
    {
        if (_input.Failed) { yield break; }
        bool isKnown = type is RdbType.Module or RdbType.Array || RdbValue.KeyTypeOf(type) != KeyType.None;
        if (!isKnown || !RdbValue.IsIn(type, version ?? RdbValue.VersionOf(type)))
        {
            Problem = $"a value of unknown type {(int)type} stands before byte {_input.Position}";
            HasUnknownFormat = true;
            yield break;
        }

        if (version is not null) { _input.String(_key); } // Only a file has the key.
        Keys++;
        _input.HasSkipped = false;
        if (type == RdbType.Module)
        {
            foreach (Arguments command in ReadModule()) { yield return command; }
            yield break;
        }

        if (type == RdbType.Array)
        {
            SkipArray();
            yield return Lose("Quorate does not have the type 'array'");
            yield break;
        }

        if (IsSmall(type))
        {
            if (!_input.Failed && !_input.HasSkipped) { yield return Restore(type); }
        }
        else
        {
            _input.Rewind();
            IEnumerable<Arguments> pieces = RdbPieces.Read(type, _input, _key.ToArray());
            foreach (Arguments command in Replace(pieces)) { yield return command; }
        }

        if (!_input.Failed && _input.HasSkipped) { yield return Lose($"it has a string of more than {StringCommands.MostBytes} bytes"); }
    }

    // Reads a value as far as it is small; then it is marked.
    private bool IsSmall(RdbType type)
    {
        long expanded = _input.Expanded;
        _input.Mark();
        bool hasFieldTtls = type is RdbType.HashEnding or RdbType.HashEndingListpack or RdbType.ValkeyHashEnding;
        if (hasFieldTtls && EndsLaterBy > 0) { return false; }
        foreach (RdbPart _ in RdbValue.Read(type, _input))
        {
            if (_input.Failed) { return true; }
            if (_input.HasMark && (_input.Marked.Length > MostWholeBytes || _input.Expanded - expanded > MostExpanded)) { return false; }
        }

        return true;
    }

    // 0 would be none.
    private long End => _expiresAt is { } end ? Math.Max(1, end + Math.Min(EndsLaterBy, long.MaxValue - Math.Max(0, end))) : 0;

    private Arguments Restore(RdbType type)
    {
        _dump.Clear(maxRetainedBytes: 2 * MostWholeBytes);
        _dump.U8((byte)type);
        _dump.Raw(_input.Marked);
        RdbOutput.Seal(_dump, 0, RdbValue.VersionOf(type));
        _input.Unmark();
        _words.Clear();
        _words.Add("RESTORE"u8);
        _words.Add(Key);
        _words.Add(End);
        _words.Add(_dump.Written);
        _words.Add("REPLACE"u8);
        _words.Add("ABSTTL"u8);
        return _words.Words;
    }

    private Arguments Lose(string why)
    {
        Loss = why;
        return Say("UNLINK"u8, Key);
    }

    private Arguments Say(ReadOnlySpan<byte> first, ReadOnlySpan<byte> second, ReadOnlySpan<byte> third = default, ReadOnlySpan<byte> fourth = default)
    {
        _words.Clear();
        _words.Add(first);
        _words.Add(second);
        if (!third.IsEmpty) { _words.Add(third); }
        if (!fourth.IsEmpty) { _words.Add(fourth); }
        return _words.Words;
    }
}
