using Amazon.Runtime;
using Amazon.S3;
using Amazon.S3.Model;

// Any access key works until you enable authentication.
var settings = new AmazonS3Config { ServiceURL = args[0], ForcePathStyle = true };
using var s3 = new AmazonS3Client(new BasicAWSCredentials("dev", "dev"), settings);

await s3.PutObjectAsync(new() { BucketName = "notes", Key = "2026/plan.txt", ContentBody = "ship it" });
using GetObjectResponse note = await s3.GetObjectAsync("notes", "2026/plan.txt");
using var text = new StreamReader(note.ResponseStream);
Console.WriteLine($"plan: {await text.ReadToEndAsync()}");

ListObjectsV2Response listing = await s3.ListObjectsV2Async(new() { BucketName = "notes" });
Console.WriteLine($"keys: {string.Join(", ", listing.S3Objects.Select(item => item.Key))}");
