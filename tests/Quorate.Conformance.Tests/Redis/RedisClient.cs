using System.Globalization;
using System.Net.Sockets;
using System.Text;

namespace Quorate.Conformance.Tests.Redis;

/// <summary>The least client of RESP2: commands as words, replies as text with blanks for line ends; collections in brackets.</summary>
internal sealed class RedisClient : IDisposable
{
    private readonly TcpClient _connection = new() { NoDelay = true };
    private readonly BufferedStream _stream;

    public RedisClient(int port, int timeoutSeconds = 60)
    {
        _connection.Connect("127.0.0.1", port);
        _connection.ReceiveTimeout = timeoutSeconds * 1000;
        _stream = new BufferedStream(_connection.GetStream());
    }

    /// <summary>Sends a line of words and reads the reply.</summary>
    public string Do(string line) => Do(line.Split(' '));

    public string Do(params string[] words)
    {
        Send(words);
        return Read();
    }

    public void Send(params string[] words) => SendAll([words]);

    /// <summary>Sends several commands in one write.</summary>
    public void SendAll(IEnumerable<string[]> commands)
    {
        var request = new StringBuilder();
        foreach (string[] words in commands)
        {
            request.Append(CultureInfo.InvariantCulture, $"*{words.Length}\r\n");
            foreach (string word in words)
            {
                request.Append(CultureInfo.InvariantCulture, $"${Encoding.UTF8.GetByteCount(word)}\r\n{word}\r\n");
            }
        }

        _connection.GetStream().Write(Encoding.UTF8.GetBytes(request.ToString()));
    }

    /// <summary>The next reply.</summary>
    /// <exception cref="IOException">The server has closed the connection, or says nothing for too long.</exception>
    public string Read()
    {
        string line = ReadLine();
        int length = line[0] is '$' or '*' ? int.Parse(line[1..], CultureInfo.InvariantCulture) : 0;
        return line[0] switch
        {
            '$' or '*' when length < 0 => "nil",
            '$' => ReadText(length),
            '*' => $"[{string.Join(' ', Enumerable.Range(0, length).Select(_ => Read()))}]",
            '-' => line,
            _ => line[1..],
        };
    }

    public void Dispose()
    {
        _stream.Dispose();
        _connection.Dispose();
    }

    private string ReadText(int length)
    {
        byte[] bytes = new byte[length + 2];
        _stream.ReadExactly(bytes);
        return Encoding.UTF8.GetString(bytes, 0, length);
    }

    private string ReadLine()
    {
        var line = new StringBuilder();
        for (int b = _stream.ReadByte(); b != '\n'; b = _stream.ReadByte())
        {
            if (b < 0) { throw new IOException("the server has closed the connection"); }
            if (b != '\r') { line.Append((char)b); }
        }

        return line.ToString();
    }
}
