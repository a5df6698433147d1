using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>
/// A transaction within a batch: MULTI, its commands and EXEC, each with its own reply. It watches no key. A door sends
/// one only from <see cref="FeatureLevel.BatchedMulti"/> on, and never divides it between two batches.
/// </summary>
public static class PipelinedTransaction
{
    /// <summary>The first command.</summary>
    public static Arguments Multi => WordsOf("multi"u8);

    /// <summary>The last command.</summary>
    public static Arguments Exec => WordsOf("exec"u8);

    /// <summary>True for <see cref="Multi"/>.</summary>
    public static bool Begins(Arguments words) => words.Count == 1 && words[0].SequenceEqual("multi"u8);

    /// <summary>True for <see cref="Exec"/>.</summary>
    public static bool Ends(Arguments words) => words.Count == 1 && words[0].SequenceEqual("exec"u8);

    /// <summary>Writes the replies that precede that of EXEC.</summary>
    public static void WriteQueued(ReplyWriter reply, int commands)
    {
        reply.Ok();
        for (int i = 0; i < commands; i++) { reply.Simple("QUEUED"u8); }
    }

    private static Arguments WordsOf(ReadOnlySpan<byte> name)
    {
        var words = new Arguments();
        words.Set(name.ToArray());
        return words;
    }
}
