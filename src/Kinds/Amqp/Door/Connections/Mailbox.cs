using Quorate.Amqp.Machine;

namespace Quorate.Amqp.Door.Connections;

/// <summary>Carries news from the member's lease to one connection. Thread-safe.</summary>
/// <param name="turns">Runs the connection's code.</param>
internal sealed class Mailbox(Turns turns)
{
    private readonly Lock _gate = new();
    private readonly Dictionary<long, ChannelNews> _news = [];
    private volatile bool _hasNews;
    private volatile string? _loss;
    private int _isInDoubt = 1; // The connection may have ended before the lease knew it.

    /// <summary>Runs the connection's code.</summary>
    public Turns Turns => turns;

    /// <summary>True if a channel has changed.</summary>
    public bool HasNews => _hasNews;

    /// <summary>Why the member has given up its lease, or null.</summary>
    public string? Loss { get => _loss; set => _loss = value; }

    /// <summary>Adds news of a channel. Returns true if the connection must be woken for it.</summary>
    public bool Post(ChannelNews news)
    {
        lock (_gate)
        {
            if (news.Number >= _news.GetValueOrDefault(news.Channel).Number) { _news[news.Channel] = news; }
            _hasNews = true;
            return _news.Count == 1;
        }
    }

    /// <summary>Moves the latest news of each channel to a list.</summary>
    public void TakeNews(List<ChannelNews> to)
    {
        lock (_gate)
        {
            to.AddRange(_news.Values);
            _news.Clear();
            _hasNews = false;
        }
    }

    /// <summary>Notes that the machine may have ended the connection.</summary>
    public void Doubt() => Volatile.Write(ref _isInDoubt, 1);

    /// <summary>True once after each call of <see cref="Doubt"/>.</summary>
    public bool TakeDoubt() => Volatile.Read(ref _isInDoubt) == 1 && Interlocked.Exchange(ref _isInDoubt, 0) == 1;
}
