namespace Quorate.Redis.Machine;

/// <summary>The options with which a command creates a Bloom filter. The defaults and errors are Redis'.</summary>
internal sealed class BloomOptions
{
    private const long MaxCapacity = 1L << 30;
    private const double MaxError = 0.25;

    private long _capacity = 100;
    private double _error = 0.01;
    private long _expansion = 2;
    private bool _canScale = true;

    public bool MayCreate { get; private set; } = true;

    /// <summary>The index of the command's first item.</summary>
    public int FirstItem { get; private set; } = 2;

    public BloomHeader Create() =>
        BloomHeader.Create(_capacity, Math.Min(_error, MaxError), _expansion, _canScale && _expansion > 0);

    /// <summary>Reads the words of BF.RESERVE, or refuses it.</summary>
    public bool TryReadReserve(Call call)
    {
        if (!TryError(call, 2, "ERR bad error rate", "ERR error rate must be in the range (0.000000, 1.000000)")
            || !TryCapacity(call, 3, "ERR bad capacity", "ERR capacity must be in the range [1, 1073741824]"))
        {
            return false;
        }

        bool expands = false;
        for (int i = 4; i < call.Count; i++)
        {
            if (call.Is(i, "NONSCALING"u8)) { _canScale = false; }
            else if (!call.Is(i, "EXPANSION"u8)) { return call.Refuse(Errors.Syntax); }
            else if (++i == call.Count) { return call.Refuse("ERR no expansion"); }
            else if (TryExpansion(call, i, "ERR bad expansion", "ERR expansion must be in the range [0, 32768]"))
            {
                expands = _expansion > 0;
            }
            else { return false; }
        }

        return _canScale || !expands || call.Refuse("Nonscaling filters cannot expand");
    }

    /// <summary>Reads the words of BF.INSERT, or refuses it.</summary>
    public bool TryReadInsert(Call call)
    {
        for (int i = 2; i + 1 < call.Count; i++)
        {
            FirstItem = i + 1;
            if (call.Is(i, "ITEMS"u8)) { return true; }
            bool isValid = true;
            if (call.Is(i, "NOCREATE"u8)) { MayCreate = false; }
            else if (call.Is(i, "NONSCALING"u8)) { _canScale = false; }
            else if (call.Is(i, "ERROR"u8)) { isValid = TryError(call, ++i, "Bad error rate"); }
            else if (call.Is(i, "CAPACITY"u8)) { isValid = TryCapacity(call, ++i, "Bad capacity"); }
            else if (call.Is(i, "EXPANSION"u8)) { isValid = TryExpansion(call, ++i, "Bad expansion"); }
            else { isValid = call.Refuse("Unknown argument received"); }

            if (!isValid) { return false; }
        }

        return call.Refuse(Errors.Arity(call.Spec.Name));
    }

    private bool TryError(Call call, int index, string malformed, string? outOfRange = null) =>
        call.TryFloat(index, out _error, malformed) && (_error is > 0 and < 1 || call.Refuse(outOfRange ?? malformed));

    private bool TryCapacity(Call call, int index, string malformed, string? outOfRange = null) =>
        call.TryInteger(index, out _capacity, malformed)
        && (_capacity is > 0 and <= MaxCapacity || call.Refuse(outOfRange ?? malformed));

    private bool TryExpansion(Call call, int index, string malformed, string? outOfRange = null) =>
        call.TryInteger(index, out _expansion, malformed)
        && (_expansion is >= 0 and <= BloomHeader.MaxExpansion || call.Refuse(outOfRange ?? malformed));
}
