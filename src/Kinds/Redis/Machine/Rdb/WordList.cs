using Quorate.Core;

namespace Quorate.Redis.Machine;

/// <summary>Words that come one by one, to be used as <see cref="Arguments"/>.</summary>
internal sealed class WordList
{
    private readonly ByteWriter _bytes = new();
    private readonly List<int> _ends = [];
    private readonly Arguments _words = new();

    /// <summary>How many there are.</summary>
    public int Count => _ends.Count;

    /// <summary>Bytes that they have together.</summary>
    public int Length => _bytes.Length;

    /// <summary>All of them; valid until another one is added.</summary>
    public Arguments Words
    {
        get
        {
            _words.Clear(_bytes.WrittenMemory);
            int start = 0;
            foreach (int end in _ends)
            {
                _words.Add(start, end - start);
                start = end;
            }

            return _words;
        }
    }

    /// <summary>Forgets them.</summary>
    public void Clear()
    {
        _bytes.Clear(maxRetainedBytes: 1024 * 1024);
        _ends.Clear();
    }

    /// <summary>Adds one.</summary>
    public void Add(ReadOnlySpan<byte> word)
    {
        _bytes.Raw(word);
        _ends.Add(_bytes.Length);
    }

    /// <summary>Adds a whole number.</summary>
    public void Add(long number)
    {
        RdbInput.Write(number, _bytes);
        _ends.Add(_bytes.Length);
    }
}
