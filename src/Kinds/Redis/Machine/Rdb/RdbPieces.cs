using System.Text;

namespace Quorate.Redis.Machine;

/// <summary>Makes a value that is too large for one command by many, which work in any server: RPUSH, SADD, HSET, ZADD, XADD and what belongs to them.</summary>
/// <remarks>Of a stream's groups this loses what is pending though its entry was deleted: no command can say that.</remarks>
internal static class RdbPieces
{
    private const int MostBytes = 256 * 1024; // Of one command, but for what its last element has more.
    private const int MostText = 4 * 1024 * 1024; // Of one command for a string.

    /// <summary>The commands, one after the other. Whether all was right <see cref="RdbInput.Failed"/> tells behind the last one.</summary>
    public static IEnumerable<Arguments> Read(RdbType type, RdbInput input, byte[] key)
    {
        var words = new WordList();
        bool takesMore = false;
        (UInt128 Last, UInt128 Deleted, long Added)? log = null;
        byte[] group = [];
        byte[] consumer = [];
        foreach (RdbPart part in RdbValue.Read(type, input))
        {
            if (input.Failed) { yield break; }
            if (words.Count > 0 && (!takesMore || words.Length > MostBytes))
            {
                yield return words.Words;
                words.Clear();
            }

            if (words.Count == 0) { Begin(words, part.Kind, key); }
            takesMore = part.Kind is RdbPartKind.Element or RdbPartKind.Member or RdbPartKind.Scored || (part.Kind == RdbPartKind.Field && part.Time == 0);
            switch (part.Kind)
            {
                case RdbPartKind.Text:
                    words.Add(part.Name.Written[..Math.Min(MostText, part.Name.Length)]);
                    for (int at = MostText; at < part.Name.Length; at += MostText)
                    {
                        yield return words.Words;
                        words.Clear();
                        words.Add("APPEND"u8);
                        words.Add(key);
                        words.Add(part.Name.Written[at..Math.Min(at + MostText, part.Name.Length)]);
                    }

                    break;
                case RdbPartKind.Scored:
                    Add(words, part.Score);
                    words.Add(part.Name.Written);
                    break;
                case RdbPartKind.Field:
                    words.Add(part.Name.Written);
                    words.Add(part.Value.Written);
                    if (part.Time == 0) { break; }
                    yield return words.Words;
                    EndField(words, key, part);
                    break;
                case RdbPartKind.Entry:
                    Add(words, part.Id);
                    for (int i = 0; i < part.Words.Count; i++) { words.Add(part.Words.Words[i]); }
                    break;
                case RdbPartKind.Log:
                    log = (part.Id, part.LastDeleted, part.Count);
                    words.Clear(); // It is told last: only then there is a stream in any case.
                    break;
                case RdbPartKind.Group:
                    group = part.Name.ToArray();
                    words.Add(group);
                    Add(words, part.Id);
                    words.Add("MKSTREAM"u8);
                    words.Add("ENTRIESREAD"u8);
                    words.Add(part.Count);
                    break;
                case RdbPartKind.Consumer:
                    consumer = part.Name.ToArray();
                    words.Add(group);
                    words.Add(consumer);
                    break;
                case RdbPartKind.Pending:
                    words.Add(group);
                    words.Add(consumer);
                    words.Add(0);
                    Add(words, part.Id);
                    words.Add("TIME"u8);
                    words.Add(part.Time);
                    words.Add("RETRYCOUNT"u8);
                    words.Add(part.Count);
                    words.Add("FORCE"u8);
                    words.Add("JUSTID"u8);
                    break;
                default:
                    words.Add(part.Name.Written);
                    break;
            }
        }

        if (input.Failed) { yield break; }
        if (words.Count > 0) { yield return words.Words; }
        if (log is not { } known) { yield break; }
        Begin(words, RdbPartKind.Log, key);
        Add(words, known.Last);
        words.Add("ENTRIESADDED"u8);
        words.Add(known.Added);
        words.Add("MAXDELETEDID"u8);
        Add(words, known.Deleted);
        yield return words.Words;
    }

    private static void Begin(WordList words, RdbPartKind kind, byte[] key)
    {
        string name = kind switch
        {
            RdbPartKind.Text => "SET",
            RdbPartKind.Element => "RPUSH",
            RdbPartKind.Member => "SADD",
            RdbPartKind.Scored => "ZADD",
            RdbPartKind.Field => "HSET",
            RdbPartKind.Entry => "XADD",
            RdbPartKind.Log => "XSETID",
            RdbPartKind.Group => "XGROUP CREATE",
            RdbPartKind.Consumer => "XGROUP CREATECONSUMER",
            _ => "XCLAIM",
        };
        words.Clear();
        foreach (string word in name.Split(' ')) { words.Add(Encoding.ASCII.GetBytes(word)); }
        words.Add(key);
    }

    private static void EndField(WordList words, byte[] key, RdbPart field)
    {
        words.Clear();
        words.Add("HPEXPIREAT"u8);
        words.Add(key);
        words.Add(field.Time);
        words.Add("FIELDS"u8);
        words.Add(1);
        words.Add(field.Name.Written);
    }

    private static void Add(WordList words, double score)
    {
        Span<byte> text = stackalloc byte[Numbers.MostDigits];
        words.Add(text[..Numbers.Write(score, text)]);
    }

    private static void Add(WordList words, UInt128 id) => words.Add(Encoding.ASCII.GetBytes(new StreamId(id).ToString()));
}
