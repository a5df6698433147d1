namespace Quorate.Redis.Machine;

/// <summary>What members of a sorted set are asked for by.</summary>
internal enum RangeKind
{
    Index,
    Score,
    Name,
}

/// <summary>What ZRANGE and its kin are asked for. To be read before the key is looked up, as mistakes come first.</summary>
internal sealed class RangeRequest
{
    private const string NotAFloat = "ERR min or max is not a float";
    private const string NotAName = "ERR min or max not valid string range item";

    private RangeKind _kind;
    private bool _isReversed;
    private long _first; // By index.
    private long _last;
    private byte[] _from = []; // By score a place, by name what stands behind the score.
    private byte[] _to = [];
    private long _skipped;
    private long _most = -1; // Negative: all.

    /// <summary>True if scores are to be answered too.</summary>
    public bool HasScores { get; private set; }

    /// <summary>Reads it.</summary>
    /// <param name="call">The call.</param>
    /// <param name="at">Where the range stands, and then the options.</param>
    /// <param name="kind">Null: the options say it.</param>
    /// <param name="isReversed">Null: the options say it.</param>
    /// <param name="stores">True if nothing is answered, but stored.</param>
    /// <param name="request">What was asked for.</param>
    public static bool TryRead(Call call, int at, RangeKind? kind, bool? isReversed, bool stores, out RangeRequest request)
    {
        request = new RangeRequest();
        for (int i = at + 2; i < call.Count; i++)
        {
            if (!stores && call.Is(i, "WITHSCORES"u8)) { request.HasScores = true; }
            else if (isReversed is null && call.Is(i, "REV"u8)) { isReversed = true; }
            else if (kind is null && call.Is(i, "BYLEX"u8)) { kind = RangeKind.Name; }
            else if (kind is null && call.Is(i, "BYSCORE"u8)) { kind = RangeKind.Score; }
            else if (i + 2 < call.Count && call.Is(i, "LIMIT"u8))
            {
                if (!call.TryInteger(++i, out request._skipped) || !call.TryInteger(++i, out request._most)) { return false; }
            }
            else { return call.Refuse(Errors.Syntax); }
        }

        request._kind = kind ?? RangeKind.Index;
        request._isReversed = isReversed ?? false;
        if (request._most != -1 && request._kind == RangeKind.Index)
        {
            return call.Refuse("ERR syntax error, LIMIT is only supported in combination with either BYSCORE or BYLEX");
        }

        if (request.HasScores && request._kind == RangeKind.Name) { return call.Refuse("ERR syntax error, WITHSCORES not supported in combination with BYLEX"); }
        if (request._kind == RangeKind.Index) { return call.TryInteger(at, out request._first) && call.TryInteger(at + 1, out request._last); }
        (int least, int greatest) = request._isReversed ? (at + 1, at) : (at, at + 1);
        return request._kind == RangeKind.Score
            ? (TryScore(call, least, isEnd: false, out request._from) && TryScore(call, greatest, isEnd: true, out request._to)) || call.Refuse(NotAFloat)
            : (TryName(call[least], isEnd: false, out request._from) && TryName(call[greatest], isEnd: true, out request._to)) || call.Refuse(NotAName);
    }

    /// <summary>The members of a set that are meant.</summary>
    public ScoreRange In(ScoreMap set)
    {
        if (_kind == RangeKind.Index) { return ScoreRange.Of(set, _first, _last, _isReversed); }
        var range = new ScoreRange(_from, _to, IsReversed: _isReversed);
        if (_kind == RangeKind.Name && set.Count > 0)
        {
            byte[] first = set.PlaceAt(0); // Who asks by name has given all members one score, or scores that grow with the names.
            range = ScorePlace.ScoreOf(first) == ScorePlace.ScoreOf(set.PlaceAt(set.Count - 1))
                ? range with { From = PlaceOf(_from, first), To = PlaceOf(_to, first) }
                : range with { From = PlaceAmong(set, _from), To = PlaceAmong(set, _to) };
        }

        return range.Limit(set, _skipped < 0 ? long.MaxValue / 2 : Math.Min(_skipped, long.MaxValue / 2), _most < 0 ? long.MaxValue : _most);
    }

    private static byte[] PlaceAmong(ScoreMap set, byte[] name)
    {
        if (name.Length == 0 || name.AsSpan().SequenceEqual(ScorePlace.End)) { return name; }
        (long low, long high) = (0, set.Count);
        while (low < high)
        {
            long middle = low + ((high - low) / 2);
            if (ScorePlace.MemberOf(set.PlaceAt(middle)).SequenceCompareTo(name.AsSpan(1)) < 0) { low = middle + 1; }
            else { high = middle; }
        }

        return low == set.Count ? ScorePlace.End : set.PlaceAt(low);
    }

    private static byte[] PlaceOf(byte[] name, ReadOnlySpan<byte> first) =>
        name.Length == 0 || name.AsSpan().SequenceEqual(ScorePlace.End) ? name : [.. first[..^ScorePlace.MemberOf(first).Length], .. name[1..]];

    private static bool TryScore(Call call, int index, bool isEnd, out byte[] place)
    {
        ReadOnlySpan<byte> word = call[index];
        bool isExclusive = word.Length > 0 && word[0] == (byte)'(';
        bool isNumber = FloatText.TryParseBound(isExclusive ? word[1..] : word, call.IsLegacy, out double score);
        place = ScorePlace.Of(score, isBehind: isExclusive != isEnd);
        return isNumber;
    }

    private static bool TryName(ReadOnlySpan<byte> word, bool isEnd, out byte[] name)
    {
        name = word is [(byte)'+'] ? ScorePlace.End : [];
        if (word is [(byte)'+'] or [(byte)'-']) { return true; }
        if (word.Length == 0 || word[0] is not ((byte)'(' or (byte)'[')) { return false; }
        name = (word[0] == (byte)'(') != isEnd ? [.. word, 0] : word.ToArray(); // Behind the name itself stands nothing but the name and a zero.
        return true;
    }
}
