
namespace Quorate.Redis.Machine;

/// <summary>LCS: the longest common subsequence of two strings, or where its parts lie.</summary>
internal static class CommonSubsequence
{
    private const long MostCells = 64L * 1024 * 1024; // Four bytes each; Redis stops at what a string may hold.

    public static void Run(Call call)
    {
        Entry? first = null;
        Entry? second = null;
        if (!call.IsLegacy && !TryOpen(call, out first, out second)) { return; }
        bool wantsLength = false;
        bool wantsPlaces = false;
        bool wantsLengths = false;
        long least = 0;
        for (int i = 3; i < call.Count; i++)
        {
            if (call.Is(i, "LEN"u8)) { wantsLength = true; }
            else if (call.Is(i, "IDX"u8)) { wantsPlaces = true; }
            else if (call.Is(i, "WITHMATCHLEN"u8)) { wantsLengths = true; }
            else if (call.Is(i, "MINMATCHLEN"u8) && i + 1 < call.Count)
            {
                if (!call.TryInteger(++i, out least)) { return; }
            }
            else
            {
                call.Refuse(Errors.Syntax);
                return;
            }
        }

        if (wantsLength && wantsPlaces)
        {
            call.Refuse("ERR If you want both the length and indexes, please just use IDX.");
            return;
        }

        if ((first is null || second is null) && !TryOpen(call, out first, out second)) { return; }
        StringValue left = first.AsString();
        StringValue right = second.AsString();
        if ((left.Length + 1L) * (right.Length + 1L) > MostCells)
        {
            call.RefuseAtLimit(
                "ERR Insufficient memory, transient memory for LCS exceeds proto-max-bulk-len",
                redisRefuses: (left.Length + 1L) * (right.Length + 1L) > 2 * MostCells);
            return;
        }

        byte[] a = left.All().ToArray();
        byte[] b = right.All().ToArray();
        call.Data.Memory.Take(sizeof(int) * (a.Length + 1L) * (b.Length + 1L));
        call.Data.Cost += 4L * a.Length * b.Length;
        int[] lengths = Lengths(a, b);
        if (wantsLength) { call.Reply.Integer(lengths[^1]); }
        else { Answer(call, a, b, lengths, wantsPlaces, wantsLengths, least); }
    }

    private static bool TryOpen(Call call, out Entry first, out Entry second)
    {
        (first, second) = (call.Open(1), call.Open(2));
        return (IsString(first) && IsString(second)) ||
            call.Refuse("ERR The specified keys must contain string values");

        static bool IsString(Entry entry) => !entry.IsThere || entry.Head.Type == KeyType.String;
    }

    // Cell (i, j): the length for the first i bytes of one and j of the other.
    private static int[] Lengths(byte[] a, byte[] b)
    {
        int width = b.Length + 1;
        int[] cells = new int[(a.Length + 1) * width];
        for (int i = 1; i <= a.Length; i++)
        {
            for (int j = 1; j < width; j++)
            {
                cells[(i * width) + j] = a[i - 1] == b[j - 1]
                    ? cells[((i - 1) * width) + j - 1] + 1
                    : Math.Max(cells[((i - 1) * width) + j], cells[(i * width) + j - 1]);
            }
        }

        return cells;
    }

    // From the end back, as Redis does, so that of several answers it is the same one.
    private static void Answer(Call call, byte[] a, byte[] b, int[] cells, bool wantsPlaces, bool wantsLengths, long least)
    {
        int width = b.Length + 1;
        int length = cells[^1];
        byte[] common = new byte[length];
        var parts = new List<(int A, int B, int Length)>();
        (int i, int j, int left) = (a.Length, b.Length, length);
        (int A, int B, int Length) part = default;
        while (i > 0 && j > 0)
        {
            if (a[i - 1] == b[j - 1])
            {
                common[--left] = a[i - 1];
                bool isAdjacent = part.Length > 0 && part.A == i && part.B == j;
                if (part.Length > 0 && !isAdjacent) { parts.Add(part); }
                part = (i - 1, j - 1, isAdjacent ? part.Length + 1 : 1);
                i--;
                j--;
            }
            else if (cells[((i - 1) * width) + j] > cells[(i * width) + j - 1]) { i--; }
            else { j--; }
        }

        if (part.Length > 0) { parts.Add(part); }
        if (!wantsPlaces)
        {
            call.Reply.Bulk(common);
            return;
        }

        parts.RemoveAll(match => match.Length < least);
        call.Reply.Map(2);
        call.Reply.Bulk("matches"u8);
        call.Reply.Array(parts.Count);
        foreach ((int atA, int atB, int size) in parts)
        {
            call.Reply.Array(wantsLengths ? 3 : 2);
            Range(call, atA, size);
            Range(call, atB, size);
            if (wantsLengths) { call.Reply.Integer(size); }
        }

        call.Reply.Bulk("len"u8);
        call.Reply.Integer(length);
    }

    private static void Range(Call call, int start, int length)
    {
        call.Reply.Array(2);
        call.Reply.Integer(start);
        call.Reply.Integer(start + length - 1);
    }
}
