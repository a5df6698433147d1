using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>The options of XADD and XTRIM, which stand behind the key.</summary>
internal struct StreamTrimOptions
{
    /// <summary>What shall be left; null: all. XTRIM always has it.</summary>
    public StreamTrim? Trim;

    /// <summary>True if XADD shall not make a stream.</summary>
    public bool OnlyOld;

    /// <summary>Where the options end: of XADD the place of the id.</summary>
    public int End;

    /// <summary>Reads them.</summary>
    public static bool TryRead(Call call, out StreamTrimOptions options)
    {
        options = default;
        bool isAdd = call.Spec.Name == "xadd";
        long limit = -1;
        bool namesOptions = call.Data.Level >= FeatureLevel.TrimOptions;
        bool keepsReferences = false;
        int i = 2;
        for (; i < call.Count; i++)
        {
            bool isPair = i + 1 < call.Count;
            bool isLeast = isPair && call.Is(i, "MINID"u8);
            if (isAdd && call[i].SequenceEqual("*"u8)) { break; }
            if (isLeast || (isPair && call.Is(i, "MAXLEN"u8)))
            {
                if (options.Trim is not null) { return call.Refuse("ERR syntax error, MAXLEN and MINID options at the same time are not compatible"); }
                bool isRough = call[i + 1].SequenceEqual("~"u8);
                if (i + 2 < call.Count && (isRough || call[i + 1].SequenceEqual("="u8))) { i++; }
                if (!TryReadTrim(call, ++i, isLeast, out StreamTrim trim)) { return false; }
                trim.IsRough = isRough;
                options.Trim = trim;
            }
            else if (isPair && call.Is(i, "LIMIT"u8))
            {
                if (!call.TryInteger(++i, out limit)) { return false; }
                if (limit < 0) { return call.Refuse("ERR The LIMIT argument must be >= 0."); }
            }
            else if (namesOptions && !keepsReferences && call.Is(i, "KEEPREF"u8)) { keepsReferences = true; }
            else if (namesOptions && UnsupportedAt(call, i, isAdd) is { } unsupported)
            {
                return call.Refuse($"ERR the option {unsupported}");
            }
            else if (!isAdd) { return call.Refuse(Errors.Syntax); }
            else if (call.Is(i, "NOMKSTREAM"u8)) { options.OnlyOld = true; }
            else if (call[i].EndsWith("-*"u8) && StreamId.TryNumber(call[i][..^2], out _)) { break; }
            else if (StreamCommands.TryId(call, i, out _)) { break; }
            else { return false; }
        }

        options.End = i;
        if (options.Trim is not { } found)
        {
            return limit > 0 ? call.Refuse("ERR syntax error, LIMIT cannot be used without specifying a trimming strategy")
                : isAdd || call.Refuse("ERR syntax error, XTRIM must be called with a trimming strategy");
        }

        if (limit >= 0 && !found.IsRough) { return call.Refuse("ERR syntax error, LIMIT cannot be used without the special ~ option"); }
        options.Trim = found with { Limit = Math.Max(0, limit) };
        return true;
    }

    private static string? UnsupportedAt(Call call, int index, bool isAdd) =>
        call.Is(index, "DELREF"u8) ? "DELREF is not supported here: delete the entries with XDELEX DELREF"
        : call.Is(index, "ACKED"u8) ? "ACKED is not supported here: delete the entries with XDELEX ACKED or XACKDEL"
        : isAdd && call.Is(index, "IDMP"u8) ? "IDMP is not supported: give each entry an explicit ID"
        : isAdd && call.Is(index, "IDMPAUTO"u8) ? "IDMPAUTO is not supported: give each entry an explicit ID"
        : null;

    private static bool TryReadTrim(Call call, int index, bool isLeast, out StreamTrim trim)
    {
        trim = default;
        if (isLeast)
        {
            if (!StreamCommands.TryId(call, index, out StreamId id)) { return false; }
            trim.Least = id;
            return true;
        }

        return call.TryInteger(index, out trim.Most) && (trim.Most >= 0 || call.Refuse("ERR The MAXLEN argument must be >= 0."));
    }
}
