using System.Text;

namespace Quorate.TestKit;

/// <summary>Builds requests of SNS.</summary>
public static class SnsForms
{
    /// <summary>The media type of a form.</summary>
    public const string Type = "application/x-www-form-urlencoded";

    /// <summary>Returns the ARN of a topic.</summary>
    public static string Arn(string topic) => $"arn:aws:sns:us-east-1:000000000000:{topic}";

    /// <summary>Returns the forms that create a topic and subscribe a queue with raw delivery.</summary>
    public static string[] FanOut(string topic, string queue, string filter = "") =>
        [$"Action=CreateTopic&Name={topic}&Version=2010-03-31", Subscribe(topic, queue, filter)];

    /// <summary>Returns the form that subscribes a queue with raw delivery.</summary>
    public static string Subscribe(string topic, string queue, string filter = "") =>
        $"Action=Subscribe&TopicArn={Arn(topic)}&Protocol=sqs&Endpoint=arn:aws:sqs:us-east-1:000000000000:{queue}"
        + "&Attributes.entry.1.key=RawMessageDelivery&Attributes.entry.1.value=true"
        + $"&Attributes.entry.2.key=FilterPolicy&Attributes.entry.2.value={Uri.EscapeDataString(filter)}";

    /// <summary>Returns the form that publishes a message.</summary>
    public static string Publish(string topic, string message) =>
        $"Action=Publish&TopicArn={Arn(topic)}&Message={Uri.EscapeDataString(message)}";

    /// <summary>Sends forms without a signature, and demands that they succeed.</summary>
    public static async Task SendAsync(int port, params string[] forms)
    {
        using var http = new HttpClient(new SocketsHttpHandler { UseProxy = false });
        foreach (string form in forms)
        {
            using var content = new StringContent(form, Encoding.UTF8, Type);
            using HttpResponseMessage response = await http.PostAsync(new Uri($"http://127.0.0.1:{port}"), content);
            response.EnsureSuccessStatusCode();
        }
    }
}
