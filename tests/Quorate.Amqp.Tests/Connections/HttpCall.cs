using System.Buffers;
using System.Globalization;
using System.IO.Pipelines;
using System.Text;
using System.Text.Json.Nodes;
using Microsoft.AspNetCore.Connections;
using Quorate.Amqp.Door.Server;
using Xunit;

namespace Quorate.Amqp.Tests;

/// <summary>One HTTP request to a <see cref="TestDoor"/>.</summary>
internal sealed record HttpCall(PipeReader Input, PipeWriter Output) : IDuplexPipe
{
    private static readonly PipeOptions Inline = new(
        readerScheduler: PipeScheduler.Inline, writerScheduler: PipeScheduler.Inline, pauseWriterThreshold: 0,
        useSynchronizationContext: false);

    /// <summary>Sends a method and a path. The body has ' for ".</summary>
    public static (int Status, JsonNode? Body) Send(TestDoor door, string line, string body, string headers = "")
    {
        (int status, string text) = SendText(door, line, body, headers);
        return (status, text.Length == 0 ? null : JsonNode.Parse(text));
    }

    /// <summary>The same, for a response that is not JSON.</summary>
    public static (int Status, string Body) SendText(TestDoor door, string line, string body, string headers = "")
    {
        (Pipe request, Pipe response) = (new(Inline), new(Inline));
        request.Writer.Write(Encoding.ASCII.GetBytes(
            $"{line} HTTP/1.1\r\nHost: localhost\r\n{headers}Content-Length: {body.Length}\r\n\r\n"
            + body.Replace('\'', '"')));
        request.Writer.Complete();
        var connection = new DefaultConnectionContext { Transport = new HttpCall(request.Reader, response.Writer) };
        Task served = Task.CompletedTask;
        door.Begin(() => served = QueuePort.ServeAsync(connection, door.Keyspace, default, CancellationToken.None));
        door.Run();
        for (int second = 0; second < 60 && !served.IsCompleted; second++) { door.Run(1000); }
        Assert.Null(served.Exception);
        Assert.True(response.Reader.TryRead(out ReadResult read));
        string[] parts = Encoding.UTF8.GetString(read.Buffer).Split("\r\n\r\n", 2);
        int status = int.Parse(parts[0].Split(' ')[1], CultureInfo.InvariantCulture);
        return (status, parts[1]);
    }
}
